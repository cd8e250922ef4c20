import type { X509Certificate } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { Turns } from '@raftwall/replicator/tasks';
import { certificatesIn } from '../config/certificate-terms.ts';
import { messageOf } from '../runtime/failure-text.ts';
import type { Logger } from '../runtime/logger.ts';
import { DAY_MS, issueCa, issueNode, readSigner } from '../setup/certificates.ts';
import { replaceFile } from '../setup/replace-file.ts';
import { type RepairOptions, repairPki } from './pki-repair.ts';

/** The warning about an expiry starts at 30 days, so it means that renewal has failed for a month. */
const nodeRenewalMs = 60 * DAY_MS;
/** Longer than the life of a node's certificate. */
const caRenewalMs = 400 * DAY_MS;
const checkIntervalMs = 60_000;
const clockPollMs = 500;

export interface RenewalDependencies {
  /** Those that the certificate must name. */
  readonly addresses: () => readonly string[];
  readonly logger: Pick<Logger, 'info' | 'warn' | 'error'>;
  /** A certificate was renewed, and should be loaded now. */
  readonly onRenewed: () => void;
}

/**
 * Renews this node's certificate and its copy of the CA's with the CA's key. It needs no other member.
 * The clock may be wrong, so a new certificate is valid at every time at which the old one was.
 */
export class Renewal {
  readonly #options: RepairOptions;
  readonly #dependencies: RenewalDependencies;
  #timer: NodeJS.Timeout | undefined;
  readonly #turns = new Turns();
  #lastError = '';
  /** By the wall clock, so that a check follows at once when that is set. */
  #checkedAtMs = 0;

  constructor(options: RepairOptions, dependencies: RenewalDependencies) {
    this.#options = options;
    this.#dependencies = dependencies;
  }

  /** Resolves after the first check, so that a certificate that expired while the node was down is never used. */
  start(): Promise<void> {
    this.#timer = setInterval(() => {
      if (Math.abs(Date.now() - this.#checkedAtMs) >= checkIntervalMs) void this.check();
    }, clockPollMs);
    return this.check();
  }

  stop(): Promise<void> {
    clearInterval(this.#timer);
    return this.#turns.idle();
  }

  /** Never rejects: a failure is logged, and the next check tries again. */
  check(): Promise<void> {
    const { addresses, logger } = this.#dependencies;
    this.#checkedAtMs = Date.now();
    return this.#turns.take(async () => {
      try {
        await repairPki(this.#options, addresses(), (message) => logger.warn(message));
        await this.#renewNode(await this.#renewCa());
        this.#lastError = '';
      } catch (error) {
        const text = `Could not renew the certificate: ${messageOf(error)}`;
        if (text !== this.#lastError) logger.error(text);
        this.#lastError = text;
      }
    });
  }

  /** Key and name stay, so the other members' certificates remain valid. */
  async #renewCa(): Promise<X509Certificate> {
    const { files } = this.#options;
    const signer = await readSigner(files);
    const name = /^CN=(raftwall cluster [\w.-]+)$/.exec(signer.subject)?.[1];
    const isDue = Date.parse(signer.validTo) - Date.now() < caRenewalMs;
    if (name === undefined || !isDue) return signer;
    const renewed = await issueCa(name, files.caKey);
    const bundle = certificatesIn(await readFile(files.ca, 'utf8'));
    const others = bundle.filter((it) => !it.raw.equals(signer.raw));
    await replaceFile(files.ca, [renewed, ...others].join(''), { mode: 0o644 });
    this.#dependencies.logger.info({ file: files.ca }, "Renewed the CA's certificate");
    this.#dependencies.onRenewed();
    return await readSigner(files);
  }

  async #renewNode(signer: X509Certificate): Promise<void> {
    const { id, files } = this.#options;
    const addresses = this.#dependencies.addresses();
    const [own] = certificatesIn(await readFile(files.cert, 'utf8'));
    const reason = own === undefined ? 'it is unreadable' : renewalReason(own, signer, addresses);
    if (reason === null) return;
    const toMsMin = own?.verify(signer.publicKey) ? Date.parse(own.validTo) : 0;
    await replaceFile(files.cert, await issueNode(files, id, addresses, toMsMin), { mode: 0o644 });
    this.#dependencies.logger.info({ file: files.cert }, `Renewed the certificate: ${reason}`);
    this.#dependencies.onRenewed();
  }
}

function renewalReason(
  own: X509Certificate,
  signer: X509Certificate,
  addresses: readonly string[],
): string | null {
  const endMs = Date.parse(own.validTo);
  if (endMs - Date.now() < nodeRenewalMs) return `it is valid until ${new Date(endMs).toJSON()}`;
  const hasBegun = ({ validFrom }: X509Certificate): boolean => Date.parse(validFrom) <= Date.now();
  // Before the CA's start, no certificate would be accepted.
  if (!hasBegun(own) && hasBegun(signer)) return 'it is not valid yet';
  if (!own.verify(signer.publicKey)) return 'it is from another CA';
  const missing = addresses.find((address) => own.checkIP(address) === undefined);
  return missing === undefined ? null : `it lacks the address ${missing}`;
}
