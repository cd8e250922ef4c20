import {
  createHash,
  createPrivateKey,
  generateKeyPairSync,
  type KeyObject,
  type X509Certificate,
} from 'node:crypto';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { networkInterfaces, tmpdir } from 'node:os';
import { join } from 'node:path';
import { certificatesIn } from '../config/certificate-terms.ts';
import { canonicalIp, isLinkLocal } from '../config/ip.ts';
import { openssl } from './openssl.ts';

export const DAY_MS = 86_400_000;
const caDays = 3650;
const nodeDays = 365;
/** Certificates are valid from 1970, so that neither a slow clock of the reader nor a fast one of the issuer makes them invalid. */
const earliestMs = 0;
const addressesMax = 64;

/** The files of a node that has the CA's key. */
export interface PkiFiles {
  readonly ca: string;
  readonly caKey: string;
  readonly cert: string;
  readonly key: string;
}

/** A P-256 private key in PEM. */
export function newKey(): string {
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  return privateKey.export({ type: 'pkcs8', format: 'pem' }).toString();
}

/** 128 bits of the SHA-256 of the public key, in hex. A renewed CA keeps its pin. */
export function pinOf({ publicKey }: X509Certificate): string {
  const der = publicKey.export({ type: 'spki', format: 'der' });
  return createHash('sha256').update(der).digest('hex').slice(0, 32);
}

/** The private key in a PEM text; null if there is none. */
export function keyIn(pem: string): KeyObject | null {
  try {
    return createPrivateKey(pem);
  } catch {
    return null;
  }
}

/** @throws {Error} If the file has no key. */
export async function readCaKey(file: string): Promise<KeyObject> {
  const key = keyIn(await readFile(file, 'utf8'));
  if (key === null) throw new Error(`${file} has no private key. Copy it from another member.`);
  return key;
}

/** The certificate in `ca` that belongs to `caKey`. @throws {Error} If there is none. */
export async function readSigner({ ca, caKey }: PkiFiles): Promise<X509Certificate> {
  const key = await readCaKey(caKey);
  const signer = certificatesIn(await readFile(ca, 'utf8')).find((it) => it.checkPrivateKey(key));
  if (signer === undefined) throw new Error(`${caKey} is not the key of a certificate in ${ca}`);
  return signer;
}

/** The addresses of this machine that its certificate names: at most 64, without VIPs and link-local ones. */
export function certifiedAddresses(first: readonly string[], vips: readonly string[]): string[] {
  const present = Object.values(networkInterfaces()).flatMap((all) => all ?? []);
  const all = [...first, ...present.map(({ address }) => address)]
    .flatMap((it) => canonicalIp(it) ?? [])
    .filter((it) => !vips.includes(it) && !isLinkLocal(it) && !/^(0\.0\.0\.0|::)$/.test(it));
  return [...new Set(all)].slice(0, addressesMax);
}

/** A self-signed CA certificate for ten years, in PEM. */
export function issueCa(commonName: string, keyFile: string, fromMs = earliestMs): Promise<string> {
  const extensions = ['basicConstraints=critical,CA:TRUE', 'keyUsage=critical,keyCertSign,cRLSign'];
  const term = { fromMs, toMs: Date.now() + caDays * DAY_MS };
  return sign({ commonName, keyFile, extensions, ...term }, keyFile, null);
}

/**
 * A certificate for a year, in PEM, for the member port and the API.
 * @param toMsMin It does not expire before this time.
 */
export async function issueNode(
  files: PkiFiles,
  id: string,
  addresses: readonly string[],
  toMsMin = 0,
): Promise<string> {
  const extensions = [
    'basicConstraints=critical,CA:FALSE',
    'keyUsage=critical,digitalSignature',
    'extendedKeyUsage=serverAuth,clientAuth',
    'authorityKeyIdentifier=keyid',
    // No host name: a DNS name counts as a member id.
    `subjectAltName=${[`DNS:${id}`, ...addresses.map((it) => `IP:${it}`)].join(',')}`,
  ];
  const term = { fromMs: earliestMs, toMs: Math.max(toMsMin, Date.now() + nodeDays * DAY_MS) };
  const subject = { commonName: id, keyFile: files.key, extensions, ...term };
  return await sign(subject, files.caKey, await readSigner(files));
}

interface Subject {
  readonly commonName: string;
  readonly keyFile: string;
  readonly extensions: readonly string[];
  readonly fromMs: number;
  readonly toMs: number;
}

const opensslConfig = `[req]
distinguished_name=policy
[ca]
default_ca=cluster
[cluster]
database=index
new_certs_dir=.
rand_serial=yes
default_md=sha256
policy=policy
x509_extensions=extensions
[policy]
commonName=supplied
[extensions]
subjectKeyIdentifier=hash
`;

/** Before OpenSSL 3.4 only `openssl ca` takes a start date. It is a day early, because the members' clocks may differ. */
async function sign(
  { commonName, keyFile, extensions, fromMs, toMs }: Subject,
  caKeyFile: string,
  signer: X509Certificate | null,
): Promise<string> {
  const cwd = await mkdtemp(join(tmpdir(), 'raftwall-certificate-'));
  const run = (command: string, args: readonly string[]): Promise<string> =>
    openssl([command, '-config', 'config', ...args], cwd);
  try {
    await writeFile(join(cwd, 'config'), `${opensslConfig}${extensions.join('\n')}\n`);
    await writeFile(join(cwd, 'index'), '');
    await writeFile(join(cwd, 'signer'), signer?.toString() ?? '');
    const subject = ['-subj', `/CN=${commonName}`];
    await run('req', ['-new', '-key', keyFile, ...subject, '-out', 'request']);
    return await run('ca', [
      ...['-batch', '-notext', '-in', 'request', '-keyfile', caKeyFile],
      ...(signer === null ? ['-selfsign'] : ['-cert', 'signer']),
      ...['-startdate', dateOf(Math.max(earliestMs, fromMs - DAY_MS)), '-enddate', dateOf(toMs)],
    ]);
  } finally {
    await rm(cwd, { recursive: true, force: true });
  }
}

function dateOf(ms: number): string {
  return new Date(ms).toISOString().replace(/[-:T]|\.\d+/g, '');
}
