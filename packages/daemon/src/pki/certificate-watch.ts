import { stat } from 'node:fs/promises';
import { type Clock, nextBeatMs } from '@raftwall/replicator';
import { Turns } from '@raftwall/replicator/tasks';
import { messageOf } from '../runtime/failure-text.ts';
import type { Logger } from '../runtime/logger.ts';

/** PEM files that are used together. */
export interface CertificateSet {
  /** What they are for, as people call it. */
  readonly name: string;
  readonly files: readonly string[];
  /** The `signatureOf` the files just before they were first read. Default: at the start of the watch. */
  readonly readAs?: string;
  /** Takes what the files hold now; throws, or rejects, and keeps what it had if that is no good. */
  readonly reload: () => void | Promise<void>;
}

export interface CertificateWatchOptions {
  /** Pause between two looks. */
  readonly intervalMs: number;
}

export interface CertificateWatchDependencies {
  readonly clock: Clock;
  readonly logger: Pick<Logger, 'info' | 'error'>;
}

/**
 * Has certificates read again when a person asks, and when a file has changed: another inode or size, or a later change of content, owner or rights. Files are looked at
 * by name again and again, since tools replace them by rename, by symbolic link, or one after the other.
 */
export class CertificateWatch {
  readonly #options: CertificateWatchOptions;
  readonly #dependencies: CertificateWatchDependencies;
  readonly #sets: readonly CertificateSet[];
  readonly #seen = new Map<CertificateSet, string>();
  #cancel: (() => void) | null = null;
  #isStopped = false;
  readonly #turns = new Turns();

  constructor(
    options: CertificateWatchOptions,
    sets: readonly CertificateSet[],
    dependencies: CertificateWatchDependencies,
  ) {
    this.#options = options;
    this.#sets = sets;
    this.#dependencies = dependencies;
  }

  async start(): Promise<void> {
    for (const set of this.#sets) this.#seen.set(set, set.readAs ?? (await signatureOf(set.files)));
    if (this.#sets.length > 0) this.#schedule();
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancel?.();
  }

  /** Reads all of them, changed or not; resolves when that is done. */
  reload(): Promise<void> {
    return this.#turns.take(async () => {
      for (const set of this.#sets) await this.#reload(set, await signatureOf(set.files));
    });
  }

  #schedule(): void {
    const { clock } = this.#dependencies;
    const nowMs = clock.nowMs();
    const delayMs = Math.ceil(nextBeatMs(nowMs, this.#options.intervalMs) - nowMs);
    this.#cancel = clock.setTimer(delayMs, () => {
      void this.#turns
        .take(() => this.#look())
        .then(() => {
          if (!this.#isStopped) this.#schedule();
        });
    });
  }

  async #look(): Promise<void> {
    for (const set of this.#sets) {
      const signature = await signatureOf(set.files);
      if (signature !== this.#seen.get(set)) await this.#reload(set, signature);
    }
  }

  /** What changes while it is read is seen by the next look. */
  async #reload(set: CertificateSet, signature: string): Promise<void> {
    const { logger } = this.#dependencies;
    const { name, files } = set;
    this.#seen.set(set, signature);
    try {
      await set.reload();
      logger.info({ files }, `Reloaded the certificates of ${name}.`);
    } catch (error) {
      const problem = `The new certificates of ${name} cannot be used, so the old ones stay in use`;
      logger.error({ files }, `${problem}: ${messageOf(error)}`);
    }
  }
}

/** A text that differs when one of the files has changed. */
export async function signatureOf(files: readonly string[]): Promise<string> {
  const parts = files.map(async (file) => {
    const found = await stat(file, { bigint: true }).catch(() => null);
    return found === null ? 'missing' : `${found.ino} ${found.size} ${found.ctimeNs}`;
  });
  return (await Promise.all(parts)).join(', ');
}
