import { setTimeout as delay } from 'node:timers/promises';
import { NetlinkError, QueueRules } from '@raftwall/netlink';
import type { Logger } from './logger.ts';

const renewMs = QueueRules.leaseMs / 4;
/** A repair also fails if the operator reloads the ruleset during it, so the first few are repeated soon. */
const quickRepairs = 3;
/** Between further repairs. One that fails may drop the packets that are queued, also other programs'. */
const retryMs = 5_000;

const loopbackRemedy = 'The loopback interface must be up, with 127.0.0.1.';
const remedies: Readonly<Record<string, string>> = {
  EPERM: 'raftwalld needs CAP_NET_ADMIN, and one free queue from 7650 to 7665.',
  EADDRNOTAVAIL: loopbackRemedy,
  ENETUNREACH: loopbackRemedy,
};
const kernelRemedy =
  'The kernel needs the modules nfnetlink_queue, nf_tables and nft_ct, and either nft_queue or nft_compat with xt_NFQUEUE. replication.asymmetric also needs nft_limit.';

/** Thrown when the configuration asks for the mode `sync` or asymmetric paths, and the kernel cannot hold packets. */
class SyncUnsupportedError extends Error {
  override readonly name = 'SyncUnsupportedError';

  constructor({ message, errnoName }: NetlinkError, isSync: boolean) {
    const remedy = remedies[errnoName] ?? kernelRemedy;
    super(
      isSync
        ? `The replication mode sync cannot work here: ${message}. ${remedy} Or use mode async.`
        : `replication.asymmetric cannot work here: ${message}. ${remedy}`,
    );
  }
}

/** The error of a queue or of its rules, with the remedy. */
export function explainQueueError(error: unknown, isSync: boolean): unknown {
  return error instanceof NetlinkError ? new SyncUnsupportedError(error, isSync) : error;
}

export interface QueueKeeperDependencies {
  readonly logger: Logger;
  readonly onFailure: (error: Error) => void;
  /** Resolves when the thread that reads the queue has run. While it hangs, the rules must let packets pass. */
  readonly ping: () => Promise<void>;
}

/** Keeps the rules that fill the NFQUEUE: it renews their lease, and installs them again when they are gone. */
export class QueueKeeper {
  readonly #dependencies: QueueKeeperDependencies;
  readonly #stopping = new AbortController();
  readonly #rules: QueueRules;
  #repairing: Promise<boolean> | null = null;
  #rulesError: string | null = null;

  constructor(
    options: ConstructorParameters<typeof QueueRules>[0],
    dependencies: QueueKeeperDependencies,
  ) {
    this.#dependencies = dependencies;
    this.#rules = new QueueRules(options);
  }

  /** Why the rules do not act; null while they do. */
  get rulesError(): string | null {
    return this.#rulesError;
  }

  async start(): Promise<void> {
    const isNative = await this.#rules.install();
    this.#keep(this.#rules).catch(this.#dependencies.onFailure);
    if (isNative) return;
    this.#dependencies.logger.warn(
      'This kernel lacks nft_queue, so a ruleset that is saved as JSON does not load. Save it as text, with `nft list ruleset`.',
    );
  }

  async stop(): Promise<void> {
    this.#stopping.abort();
    await this.#repairing;
    await this.#rules.remove();
    this.#rules.close();
  }

  async #keep(rules: QueueRules): Promise<void> {
    const { signal } = this.#stopping;
    let failures = 0;
    while (!signal.aborted) {
      await this.#dependencies.ping();
      if (signal.aborted) return;
      this.#repairing = rules.renew() ? null : this.#reinstall(rules);
      const isActing = (await this.#repairing) ?? true;
      if (isActing) this.#rulesError = null;
      failures = isActing ? 0 : failures + 1;
      await delay(failures < quickRepairs ? renewMs : retryMs, null, { signal }).catch(
        () => undefined,
      );
    }
  }

  async #reinstall(rules: QueueRules): Promise<boolean> {
    let cause = 'A datagram to 127.0.0.1 does not reach them. Is the loopback interface up?';
    const isActing = await rules.repair().catch((error: Error) => {
      cause = error.message;
      return false;
    });
    if (isActing)
      this.#dependencies.logger.info(
        'The rules that hold packets were missing or changed, and are installed again.',
      );
    else this.#rulesError = cause;
    return isActing;
  }
}
