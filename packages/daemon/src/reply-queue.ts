import { setTimeout as delay } from 'node:timers/promises';
import {
  NetlinkError,
  PacketQueue,
  type QueuedPacket,
  QueueRules,
  type QueueSelector,
} from '@raftwall/netlink';
import type { ArrivalQueue, HeldReply, ReplicationOptions, ReplyQueue } from '@raftwall/replicator';
import type { Logger } from './logger.ts';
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

/** @returns null if no packet has to be held. @throws {SyncUnsupportedError} */
export async function openReplyQueue(
  options: ReplicationOptions,
  logger: Logger,
  onFailure: (error: Error) => void,
): Promise<NetlinkReplyQueue | null> {
  const selectors = queueSelectors(options);
  const { asymmetric = false } = options;
  if (selectors.length === 0 && !asymmetric) return null;
  const queue = new NetlinkReplyQueue(logger, onFailure);
  try {
    await queue.open(selectors, asymmetric);
    return queue;
  } catch (error) {
    await queue.stop();
    throw error instanceof NetlinkError
      ? new SyncUnsupportedError(error, selectors.length > 0)
      : error;
  }
}

/** An NFQUEUE and the rules that fill it. They act from `listen` on, and are installed again when they are gone. */
export class NetlinkReplyQueue {
  /** The packets that are held for the mode `sync`, and for asymmetric paths; null if there are none. */
  replies: ReplyQueue | null = null;
  arrivals: ArrivalQueue | null = null;
  refusals: ReplyQueue | null = null;
  readonly #logger: Logger;
  readonly #onFailure: (error: Error) => void;
  readonly #stopping = new AbortController();
  #queue: PacketQueue | null = null;
  #rules: QueueRules | null = null;
  readonly #listeners = new Map<QueuedPacket['kind'], (packets: readonly HeldReply[]) => void>();
  #keeping: Promise<void> | null = null;
  #rulesError: string | null = null;

  constructor(logger: Logger, onFailure: (error: Error) => void) {
    this.#logger = logger;
    this.#onFailure = onFailure;
  }

  /** Why the rules do not act; null while they do. */
  get rulesError(): string | null {
    return this.#rulesError;
  }

  async open(selectors: readonly QueueSelector[], holdsArrivals: boolean): Promise<void> {
    if (selectors.length > 0) this.replies = this.#portOf('reply');
    if (holdsArrivals) this.arrivals = this.#portOf('arrival');
    if (holdsArrivals) this.refusals = this.#portOf('refusal');
    const onPackets = (packets: readonly QueuedPacket[]): void => this.#onPackets(packets);
    this.#queue = new PacketQueue({}, { onPackets, onFailure: this.#onFailure });
    this.#rules = new QueueRules({ queueNumber: this.#queue.number, selectors, holdsArrivals });
    if (await this.#rules.install()) return;
    this.#logger.warn(
      'This kernel lacks nft_queue, so a ruleset that is saved as JSON does not load. Save it as text, with `nft list ruleset`.',
    );
  }

  async stop(): Promise<void> {
    this.#listeners.clear();
    this.#stopping.abort();
    await this.#keeping;
    await this.#rules?.remove();
    this.#rules?.close();
    await this.#queue?.stop();
  }

  #portOf(kind: QueuedPacket['kind']): ArrivalQueue {
    return {
      listen: (listener) => {
        this.#listeners.set(kind, listener);
        this.#keeping ??= this.#keep(this.#rules!).catch(this.#onFailure);
      },
      release: (ids) => this.#queue?.accept(ids),
      drop: (ids) => this.#queue?.drop(ids),
    };
  }

  #onPackets(packets: readonly QueuedPacket[]): void {
    const isHeld = (it: QueuedPacket): it is QueuedPacket & HeldReply =>
      this.#listeners.has(it.kind) && it.key !== null;
    this.#queue?.accept(packets.filter((it) => !isHeld(it)).map(({ id }) => id));
    for (const [kind, listener] of this.#listeners) {
      const held = packets.filter(isHeld).filter((it) => it.kind === kind);
      if (held.length > 0) listener(held);
    }
  }

  async #keep(rules: QueueRules): Promise<void> {
    const { signal } = this.#stopping;
    let failures = 0;
    while (!signal.aborted) {
      const isActing = rules.renew() || (await this.#reinstall(rules));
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
      this.#logger.info(
        'The rules that hold packets were missing or changed, and are installed again.',
      );
    else this.#rulesError = cause;
    return isActing;
  }
}
