import { type FlowFields, FlowKeyProbe } from '@raftwall/flow-table';
import { Protocol } from '@raftwall/netlink/constants';
import type { UnprotectedReason } from '../../base/metrics.ts';
import { readEvents } from '../../base/tasks.ts';
import { WaitingList } from '../../base/waiting-list.ts';
import { KeyMemory } from '../flows/key-memory.ts';
import { copyOfFlow } from '../flows/packed-flows.ts';
import type { GroupContext } from '../group-context.ts';

type Context = Pick<GroupContext, 'kernel' | 'clock' | 'logger' | 'counters'>;

const Note = { counted: 1, new: 2 } as const;
const flowsRemembered = 1 << 17;
/**
 * For this long after a change of the replication rules, no flow is counted as unprotected. Events and the resync still show flows that
 * were opened before the change, possibly in another mode.
 */
const changeMs = 3_000;
const expectedMs = 1_000;
/**
 * Limits the flows in `#expected`, and those in `#dumped`. Each of them waits for the data thread to report that it has held the flow's
 * reply. The kernel's packet queue cannot have more replies than this, so the excess flows are judged without that wait.
 */
const flowsMax = 4_096;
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

/**
 * In the mode `sync`, the kernel queues a new flow's first reply, and the data thread *holds* it until the flow is replicated. A flow is
 * *unprotected* if a reply has passed before that. This class counts and logs such flows.
 */
export class UnprotectedFlows {
  readonly #context: Context;
  /**
   * The flows whose events show a reply that the data thread has not held yet. Events and packets come through different sockets, so that
   * reply may still be in the kernel's queue. A flow is counted unless `onHeld` follows within `expectedMs`.
   */
  readonly #expected: WaitingList<FlowFields>;
  readonly #dumped = new Map<string, FlowFields>();
  #notes: KeyMemory | null = null;
  #countsFromMs = Number.NEGATIVE_INFINITY;
  readonly #probe = new FlowKeyProbe();
  readonly #nextLogAtMs = new Map<UnprotectedReason, number>();

  constructor(context: Context) {
    this.#context = context;
    this.#expected = new WaitingList(expectedMs, flowsMax, context.clock, (flow) =>
      this.count(flow, 'not-held'),
    );
  }

  stop(): void {
    this.#expected.clear();
  }

  /** Pauses the counting, because flows that were opened before the rules changed may have been in another mode. */
  onRulesChanged(): void {
    this.#countsFromMs = this.#context.clock.nowMs() + changeMs;
  }

  /** The flow has a reply that the data thread has not held so far. */
  onReplied(flow: FlowFields): void {
    if (this.#context.clock.nowMs() < this.#countsFromMs) return;
    // The kernel queues every SYN-ACK, so a TCP reply that was not held has passed, and the flow is counted at once. With other protocols,
    // the kernel queues replies only until one has passed. So such a flow waits in `#expected`: if the data thread still holds one of its
    // replies, then none has passed.
    if (flow.protocol === Protocol.tcp) this.count(flow, 'not-held');
    else if (!this.#expected.has(this.#probe.set(flow).text()))
      this.#expected.add(this.#probe.text(), copyOfFlow(flow));
  }

  /**
   * A dump shows a replied flow that the table lacks. The data thread may have held its reply without having reported that yet, so the flow
   * is judged only after the data thread's events up to now are handled.
   */
  onDumped(flow: FlowFields): void {
    if (this.#dumped.size === 0) queueMicrotask(() => void this.#judgeDumped());
    if (this.#dumped.size < flowsMax)
      this.#dumped.set(this.#probe.set(flow).text(), copyOfFlow(flow));
    else this.onReplied(flow);
  }

  async #judgeDumped(): Promise<void> {
    const { kernel, clock } = this.#context;
    while (this.#dumped.size > 0) {
      const waiting = [...this.#dumped];
      await readEvents(kernel, clock);
      for (const [name, flow] of waiting) if (this.#dumped.delete(name)) this.onReplied(flow);
    }
  }

  onHeld(flow: FlowFields): void {
    if (this.#dumped.size > 0) this.#dumped.delete(this.#probe.set(flow).text());
    if (this.#expected.size > 0) this.#expected.delete(this.#probe.set(flow).text());
  }

  /** A NEW event: the tuple belongs to another flow from now on, which may be counted again. */
  onNew(flow: FlowFields): void {
    const probe = this.#probe.set(flow);
    if (this.#expected.size > 0) this.#expected.release(probe.text());
    if (this.#notes?.recall(probe) === Note.counted) this.#notes.remember(probe, Note.new);
  }

  count(flow: FlowFields, reason: UnprotectedReason): void {
    const { clock, logger, counters } = this.#context;
    const probe = this.#probe.set(flow);
    this.#notes ??= new KeyMemory(flowsRemembered);
    // Several replies, events and a dump may show the same flow, which is counted once. But only the active node calls `onNew` when a new
    // flow reuses a tuple. Without a quorum, or on another node, a repetition cannot be recognized, so each call counts.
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
