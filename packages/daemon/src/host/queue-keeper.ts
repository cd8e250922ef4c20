import { setTimeout as delay } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { NetlinkError, QueueRules, type QueueSelector } from '@raftwall/netlink';
import type { DaemonConfig } from '../config/options.ts';
import { replicationOptions } from '../part-options.ts';
import type { Logger } from '../runtime/logger.ts';
import { queueSelectors } from './queue-selectors.ts';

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
function explainQueueError(error: unknown, isSync: boolean): unknown {
  return error instanceof NetlinkError ? new SyncUnsupportedError(error, isSync) : error;
}

export interface QueueKeeperDependencies {
  readonly logger: Logger;
  readonly onFailure: (error: Error) => void;
  /** It reads the queue. While it hangs, the rules must let packets pass. */
  readonly thread: { ping(): Promise<void>; openQueue(): Promise<number> };
}

/** Keeps the rules that fill the NFQUEUE: it renews their lease, and installs them again when they are gone. */
export class QueueKeeper {
  /** How often the rules were installed again. */
  repairs = 0;
  readonly #dependencies: QueueKeeperDependencies;
  readonly #holdsArrivals: boolean;
  /** null while no packets are held. */
  #rules: QueueRules | null = null;
  #selectors: readonly QueueSelector[] = [];
  #deadlineMs = 0;
  #renewing = new AbortController();
  #repairing: Promise<boolean> | null = null;
  #rulesError: string | null = null;

  constructor(holdsArrivals: boolean, dependencies: QueueKeeperDependencies) {
    this.#holdsArrivals = holdsArrivals;
    this.#dependencies = dependencies;
  }

  /** Why the rules do not act; null while they do. */
  get rulesError(): string | null {
    return this.#rulesError;
  }

  /** @throws {Error} If the configuration needs a queue, and none can be bound. */
  async check(config: DaemonConfig): Promise<void> {
    if (selectorsOf(config).length === 0) return;
    await this.#dependencies.thread
      .openQueue()
      .catch((error) => Promise.reject(explainQueueError(error, true)));
  }

  /** Installs or changes the rules. One call at a time. @throws {Error} If the kernel cannot hold packets. */
  async follow(config: DaemonConfig): Promise<void> {
    const selectors = selectorsOf(config);
    const isNeeded = selectors.length > 0 || this.#holdsArrivals;
    if (this.#rules === null ? isNeeded : !isDeepStrictEqual(selectors, this.#selectors)) {
      await this.#load(selectors).catch((error) =>
        Promise.reject(explainQueueError(error, selectors.length > 0)),
      );
    }
    if (isNeeded) this.#deadlineMs = replicationOptions(config).syncDeadlineMs;
  }

  /** Removes rules that select nothing. It waits, because the kernel would drop the packets that are still held. */
  async removeUnused(): Promise<void> {
    if (this.#rules === null || this.#holdsArrivals || this.#selectors.length > 0) return;
    await delay(this.#deadlineMs + renewMs);
    await this.stop();
  }

  async stop(): Promise<void> {
    const rules = this.#rules;
    await this.#pause();
    [this.#rules, this.#rulesError] = [null, null];
    await rules?.remove();
    rules?.close();
  }

  async #pause(): Promise<void> {
    this.#renewing.abort();
    await this.#repairing;
    this.#renewing = new AbortController();
  }

  async #load(selectors: readonly QueueSelector[]): Promise<void> {
    await this.#pause();
    try {
      if (this.#rules === null) await this.#install(selectors);
      else await this.#rules.select(selectors);
    } catch (error) {
      await this.stop();
      throw error;
    }
    this.#selectors = selectors;
    this.#keep(this.#rules!).catch(this.#dependencies.onFailure);
  }

  async #install(selectors: readonly QueueSelector[]): Promise<void> {
    const { thread, logger } = this.#dependencies;
    this.#rules = new QueueRules({
      queueNumber: await thread.openQueue(),
      selectors,
      holdsArrivals: this.#holdsArrivals,
    });
    if (await this.#rules.install()) return;
    logger.warn(
      'This kernel lacks nft_queue, so a ruleset that is saved as JSON does not load. Save it as text, with `nft list ruleset`.',
    );
  }

  async #keep(rules: QueueRules): Promise<void> {
    const { signal } = this.#renewing;
    let failures = 0;
    while (!signal.aborted) {
      await this.#dependencies.thread.ping();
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
    if (isActing) {
      this.repairs += 1;
      this.#dependencies.logger.info(
        'The rules that hold packets were missing or changed, and are installed again.',
      );
    } else this.#rulesError = cause;
    return isActing;
  }
}

function selectorsOf(config: DaemonConfig): readonly QueueSelector[] {
  return config.kernel.apply ? queueSelectors(replicationOptions(config)) : [];
}
