import { FlowAttribute, type FlowFields, FlowRecord } from '@raftwall/flow-table';
import { AF_INET, ConntrackStatus, Protocol } from '@raftwall/netlink/constants';
import { type Clock, Errno, type KernelView, syntheticDestination } from '../../base/ports.ts';
import { WriteResult } from '../../replication/data-thread/messages/peer-message.ts';
import { Reason } from '../../replication/data-thread/planner/plan-facts.ts';
import { ipv4Word } from '../../replication/flows/ipv4-set.ts';

export interface SyntheticEntryDependencies {
  readonly kernel: KernelView;
  readonly clock: Clock;
  /** false in a trial, and in a full kernel, which would evict a real entry for it. */
  readonly mayWrite: () => boolean;
}

const source = [127, 0, 0, 1];
const eventMsMax = 1_000;

/**
 * Shows that the kernel accepts entries and that its events arrive, also without traffic. One batch creates and deletes the entry.
 * It has loopback addresses and port 0, so it matches no packet from outside and no socket.
 */
export class SyntheticEntry {
  readonly #dependencies: SyntheticEntryDependencies;
  readonly #flow = new FlowRecord();
  #writing: Promise<boolean> | null = null;
  /** Since when the event of the newest entry has been outstanding. */
  #awaitedSinceMs: number | null = null;

  constructor(dependencies: SyntheticEntryDependencies) {
    this.#dependencies = dependencies;
    const flow = this.#flow;
    flow.family = AF_INET;
    flow.protocol = Protocol.udp;
    flow.originalSource.set(source);
    flow.originalDestination.set(syntheticDestination);
    flow.replySource.set(syntheticDestination);
    flow.replyDestination.set(source);
    flow.status = ConntrackStatus.confirmed;
    flow.timeoutSeconds = 5;
    flow.attributes = FlowAttribute.reply | FlowAttribute.status | FlowAttribute.timeout;
  }

  get areEventsLate(): boolean {
    const nowMs = this.#dependencies.clock.nowMs();
    return nowMs - (this.#awaitedSinceMs ?? nowMs) > eventMsMax;
  }

  /** Resolves with false if the kernel refuses it. */
  async write(): Promise<boolean> {
    if (!this.#dependencies.mayWrite()) {
      this.#awaitedSinceMs = null;
      return true;
    }
    this.#writing ??= this.#write().finally(() => {
      this.#writing = null;
    });
    return await this.#writing;
  }

  /** @returns whether the event is of a synthetic entry */
  takeEvent({ family, originalDestination, originalL4 }: FlowFields): boolean {
    if (family !== AF_INET || ipv4Word(originalDestination) !== ipv4Word(syntheticDestination))
      return false;
    if (originalL4 === this.#flow.originalL4) this.#awaitedSinceMs = null;
    return true;
  }

  async #write(): Promise<boolean> {
    let results = await this.#createAndDelete();
    // The last run of the daemon may have exited between the two.
    if (results[0] === -Errno.eexist) results = await this.#createAndDelete();
    return results.every((result) => result === WriteResult.taken);
  }

  async #createAndDelete(): Promise<number[]> {
    const { kernel, clock } = this.#dependencies;
    const flow = this.#flow;
    // Each has another source port, so that a backlog of events does not count.
    flow.replyL4 = (flow.replyL4 % 0xffff) + 1;
    flow.originalL4 = (flow.replyL4 << 16) >>> 0;
    this.#awaitedSinceMs ??= clock.nowMs();
    const answers = await Promise.all([
      kernel.order(Reason.copy, [flow]),
      kernel.order(Reason.delete, [flow]),
    ]);
    return answers.map(([result]) => result!);
  }
}
