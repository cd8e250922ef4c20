import { type FlowFields, FlowKeyProbe } from '@raftwall/flow-table';
import { Protocol } from '@raftwall/netlink/constants';
import { KeyMemory } from '../../flows/key-memory.ts';
import { copyOfFlow } from '../../flows/packed-flows.ts';
import type { ReplicatorCounters, UnprotectedReason } from '../../metrics.ts';
import type { Clock, KernelView, Logger } from '../../ports.ts';
import { readEvents } from '../../tasks.ts';
import { ExpectedReplies } from './expected-replies.ts';

export interface UnprotectedFlowsDependencies {
  readonly kernel: Pick<KernelView, 'caughtUp'>;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly counters: ReplicatorCounters;
}

const Note = { counted: 1, new: 2 } as const;
const flowsRemembered = 1 << 17;
/** The events and the resync of the flows from before a change of the rules come within this time. */
const changeMs = 3_000;
/** More flows of one dump are counted at once. */
const dumpedMax = 4_096;
const logIntervalMs = 60_000;

const causes: Readonly<Record<UnprotectedReason, string>> = {
  deadline:
    'A standby and the commit both took longer than replication.syncDeadlineMs. Check the disks and the links between the members.',
  'no-quorum': 'There is no quorum. Run `raftwall status` to find the unreachable members.',
  'not-active': 'This firewall forwards traffic, but its node is not the active one.',
  'table-full': 'The replicated table is full. Raise the limit with `raftwall flows limit COUNT`.',
  'not-held':
    'Their replies were not held: raftwalld was stopped or overloaded, or its rules were missing, or a flood has filled its queue or set.',
};

/** Counts and logs the flows in mode `sync` of which a reply has passed before they were replicated. */
export class UnprotectedFlows {
  readonly #dependencies: UnprotectedFlowsDependencies;
  readonly #expected: ExpectedReplies;
  readonly #dumped = new Map<string, FlowFields>();
  #notes: KeyMemory | null = null;
  #countsFromMs = Number.NEGATIVE_INFINITY;
  readonly #probe = new FlowKeyProbe();
  readonly #nextLogAtMs = new Map<UnprotectedReason, number>();

  constructor(dependencies: UnprotectedFlowsDependencies) {
    this.#dependencies = dependencies;
    this.#expected = new ExpectedReplies(dependencies.clock, (flow) =>
      this.count(flow, 'not-held'),
    );
  }

  stop(): void {
    this.#expected.stop();
  }

  /** Flows that were opened in another mode have broken no promise. */
  onRulesChanged(): void {
    this.#countsFromMs = this.#dependencies.clock.nowMs() + changeMs;
  }

  /** The flow has a reply that the data path has not held so far. */
  onReplied(flow: FlowFields): void {
    if (this.#dependencies.clock.nowMs() < this.#countsFromMs) return;
    // Every SYN-ACK is queued. Other replies are queued only until one has passed, so a queued one proves that none has.
    if (flow.protocol === Protocol.tcp) this.count(flow, 'not-held');
    else this.#expected.add(this.#probe.set(flow).text(), flow);
  }

  /** A dump shows a replied flow that the table lacks. The data thread may have held its reply, and has yet to pass that on. */
  onDumped(flow: FlowFields): void {
    if (this.#dumped.size === 0) queueMicrotask(() => void this.#judgeDumped());
    if (this.#dumped.size < dumpedMax)
      this.#dumped.set(this.#probe.set(flow).text(), copyOfFlow(flow));
    else this.onReplied(flow);
  }

  async #judgeDumped(): Promise<void> {
    const { kernel, clock } = this.#dependencies;
    while (this.#dumped.size > 0) {
      const waiting = [...this.#dumped];
      await readEvents(kernel, clock);
      for (const [name, flow] of waiting) if (this.#dumped.delete(name)) this.onReplied(flow);
    }
  }

  onHeld(flow: FlowFields): void {
    if (this.#dumped.size > 0) this.#dumped.delete(this.#probe.set(flow).text());
    if (!this.#expected.isEmpty) this.#expected.onHeld(this.#probe.set(flow).text());
  }

  /** The tuple belongs to another flow from now on. */
  onNew(flow: FlowFields): void {
    const probe = this.#probe.set(flow);
    if (!this.#expected.isEmpty) this.#expected.giveUp(probe.text());
    if (this.#notes?.recall(probe) === Note.counted) this.#notes.remember(probe, Note.new);
  }

  count(flow: FlowFields, reason: UnprotectedReason): void {
    const { clock, logger, counters } = this.#dependencies;
    const probe = this.#probe.set(flow);
    this.#notes ??= new KeyMemory(flowsRemembered);
    // Several replies, events and a dump may show one flow. Only an active node learns that a tuple is used again.
    const mayBeNew = reason === 'no-quorum' || reason === 'not-active';
    if (!mayBeNew && this.#notes.recall(probe) === Note.counted) return;
    this.#notes.remember(probe, Note.counted);
    counters.syncUnprotected[reason] += 1;
    if (clock.nowMs() < (this.#nextLogAtMs.get(reason) ?? 0)) return;
    this.#nextLogAtMs.set(reason, clock.nowMs() + logIntervalMs);
    logger.warn(
      { reason, flows: counters.syncUnprotected[reason] },
      `Flows in mode sync were opened before they were replicated, so a failover could have lost them. ${causes[reason]}`,
    );
  }
}
