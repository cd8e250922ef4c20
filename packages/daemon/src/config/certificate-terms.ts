import { X509Certificate } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import type { DaemonConfig } from './options.ts';

const dayMs = 86_400_000;
/** Certificates of a cluster are made together and end together: long enough before to make new ones in peace. */
const noticeMs = 30 * dayMs;

/** From when until when something is valid. */
interface Term {
  readonly fromMs: number;
  readonly toMs: number;
}

/** A file with certificates that the configuration names. */
export interface CertificateFile {
  readonly key: string;
  readonly file: string;
  /** When its certificates can be used; null if it could not be read. */
  readonly term: Term | null;
}

/** What is wrong with the term of a certificate. */
export interface TermTrouble {
  readonly found: string;
  readonly meaning: string;
  /** Whether others refuse it already. */
  readonly isRefused: boolean;
}

export const TERM_REMEDY =
  'check the clock. With peers.tls.caKey, raftwalld renews its own certificate, or logs "Could not renew". Otherwise replace the file; raftwalld reloads it without a restart';

/**
 * Reads when the certificates of a configuration can be used.
 * @param read Gives the text of a file, or null if it cannot.
 */
export async function certificateFiles(
  { peers, api }: DaemonConfig,
  read = (file: string): Promise<string | null> => readFile(file, 'utf8').catch(() => null),
): Promise<readonly CertificateFile[]> {
  const sections = [
    ['peers.tls', peers.tls],
    ['api.tls', api.tls],
  ] as const;
  const files = sections.map(async ([key, tls]) => {
    if (tls === null) return [];
    const chain = certificatesIn(await read(tls.cert));
    const own = { key: `${key}.cert`, file: tls.cert, term: termOfChain(chain) };
    if (tls.ca === null) return [own];
    const term = termOfAuthority(certificatesIn(await read(tls.ca)), chain);
    return [{ key: `${key}.ca`, file: tls.ca, term }, own];
  });
  return (await Promise.all(files)).flat();
}

/** What has ended, ends soon or has not begun. */
export function termTroubles(files: readonly CertificateFile[]): readonly TermTrouble[] {
  return files.flatMap(({ key, file, term }) => {
    const what = term === null ? null : misfit(term, Date.now());
    if (what === null) return [];
    const refusal = key.startsWith('peers.')
      ? 'new connections between this member and the others fail'
      : 'TLS connections to the API fail';
    const meaning = what.isRefused ? refusal : `after that ${refusal}`;
    return [{ found: `${key} (${file}) ${what.text}`, meaning, isRefused: what.isRefused }];
  });
}

/** When the first of them ends, in seconds since 1970; 0 if there is none. */
export function earliestEndSeconds(files: readonly CertificateFile[]): number {
  const ends = files.flatMap(({ term }) => (term === null ? [] : [term.toMs]));
  return ends.length === 0 ? 0 : Math.min(...ends) / 1000;
}

function misfit({ fromMs, toMs }: Term, nowMs: number) {
  if (nowMs >= toMs) return { text: `expired on ${dayOf(toMs)}`, isRefused: true };
  if (nowMs < fromMs) return { text: `is not valid before ${dayOf(fromMs)}`, isRefused: true };
  return toMs - nowMs < noticeMs ? { text: `expires on ${dayOf(toMs)}`, isRefused: false } : null;
}

export function dayOf(ms: number): string {
  return new Date(ms).toISOString().slice(0, 10);
}

/** While an authority is replaced, the old one stands beside the new one: the one counts that the own certificate is from. */
function termOfAuthority(
  bundle: readonly X509Certificate[],
  chain: readonly X509Certificate[],
): Term | null {
  const issuers = bundle.filter((authority) =>
    chain.some((it) => it.checkIssued(authority) && it.verify(authority.publicKey)),
  );
  const terms = (issuers.length > 0 ? issuers : bundle).map(termOf);
  if (terms.length === 0) return null;
  const begun = terms.filter(({ fromMs }) => fromMs <= Date.now());
  return (begun.length > 0 ? begun : terms).reduce((a, b) => (b.toMs > a.toMs ? b : a));
}

/** A chain holds as long as all of it does. */
function termOfChain(chain: readonly X509Certificate[]): Term | null {
  if (chain.length === 0) return null;
  const terms = chain.map(termOf);
  return {
    fromMs: Math.max(...terms.map(({ fromMs }) => fromMs)),
    toMs: Math.min(...terms.map(({ toMs }) => toMs)),
  };
}

function termOf({ validFrom, validTo }: X509Certificate): Term {
  return { fromMs: Date.parse(validFrom), toMs: Date.parse(validTo) };
}

/** @returns none if one of them cannot be read */
export function certificatesIn(pem: string | null): readonly X509Certificate[] {
  const texts = pem?.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [];
  try {
    return texts.map((text) => new X509Certificate(text));
  } catch {
    return [];
  }
}
