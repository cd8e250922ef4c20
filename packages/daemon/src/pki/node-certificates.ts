import type { SystemClock } from 'raft-ts';
import {
  type CertificateFile,
  certificateFiles,
  earliestEndSeconds,
} from '../config/certificate-terms.ts';
import type { DaemonConfig } from '../config/options.ts';
import type { Logger } from '../runtime/logger.ts';
import { type CertificateSet, CertificateWatch, signatureOf } from './certificate-watch.ts';

export interface NodeCertificatesDependencies {
  readonly clock: SystemClock;
  readonly logger: Logger;
  readonly config: () => DaemonConfig;
  /** Runs before the files are read again. */
  readonly renew: () => Promise<unknown>;
  /** A file has a certificate with another end than before. */
  readonly onRenewed: (file: CertificateFile, toMs: number) => void;
  readonly endSeconds: { set(seconds: number): void };
}

const intervalMs = 2_000;

/** The certificates that a node's parts have read. It has them read again when the files change. */
export class NodeCertificates {
  files: readonly CertificateFile[] = [];
  readonly #dependencies: NodeCertificatesDependencies;
  readonly #sets: CertificateSet[] = [];
  #watch: CertificateWatch | null = null;

  constructor(dependencies: NodeCertificatesDependencies) {
    this.#dependencies = dependencies;
  }

  /** Call it before the files are first read, so that a renewal during the start is not missed. */
  async add(name: string, files: readonly string[], read: CertificateSet['reload']): Promise<void> {
    const reload = async (): Promise<void> => {
      await this.#dependencies.renew();
      await read();
      await this.readTerms();
    };
    this.#sets.push({ name, files, reload, readAs: await signatureOf(files) });
  }

  async start(): Promise<void> {
    await this.readTerms();
    const watch = new CertificateWatch({ intervalMs }, this.#sets, this.#dependencies);
    await watch.start();
    this.#watch = watch;
  }

  async reload(): Promise<void> {
    await this.#watch?.reload();
  }

  stop(): void {
    this.#watch?.stop();
  }

  /** Call it also before the first renewal, so that this is reported. */
  async readTerms(): Promise<void> {
    const { config, endSeconds, onRenewed } = this.#dependencies;
    const files = await certificateFiles(config());
    const endsMs = new Map(this.files.map(({ file, term }) => [file, term?.toMs]));
    this.files = files;
    endSeconds.set(earliestEndSeconds(files));
    for (const it of files) {
      const [beforeMs, toMs] = [endsMs.get(it.file), it.term?.toMs];
      if (beforeMs !== undefined && toMs !== undefined && toMs !== beforeMs) onRenewed(it, toMs);
      // The API may use the files of the members.
      endsMs.delete(it.file);
    }
  }
}
