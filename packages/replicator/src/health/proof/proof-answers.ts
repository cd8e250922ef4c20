import { type FlowFields, FlowRecord } from '@raftwall/flow-table';
import { ConntrackStatus } from '@raftwall/netlink/constants';
import type { KernelView } from '../../base/ports.ts';
import { type PeerMessage, PeerMessageKind } from '../../cluster/calls/messages.ts';
import type { NodeContext } from '../../cluster/log/node-context.ts';
import { markOf, sameKey, sameReply } from '../../replication/flows/flow-place.ts';
import { copyOfFlow, unpackFlows } from '../../replication/flows/packed-flows.ts';
import { isStray } from '../../replication/flows/stray-entry.ts';
import { isClosedTcp } from '../../replication/flows/tcp-tracking.ts';
import { LastingFailure } from './lasting-failure.ts';
import {
  encodeProofMessage,
  proofDeadlineMs,
  StandbyState,
  stateFailures,
} from './proof-messages.ts';
import type { SyntheticEntry } from './synthetic-entry.ts';

export interface ProofAnswersDependencies extends NodeContext {
  readonly kernel: KernelView;
  readonly synthetic: SyntheticEntry;
  readonly kernelIndex: () => number;
  /** It is a ready standby. Any other firewall does not claim to have the flows. */
  readonly isReady: () => boolean;
  /** The kernel differs from the table, so the next periodic resync has to read all of it. */
  readonly onDifference: () => void;
}

const natBits = ConntrackStatus.sourceNat | ConntrackStatus.destinationNat;
/** Further requests get no answer. */
const requestsMax = 16;
const changedMax = 16;
/** Deleted entries are restored too fast for a sample to show. The program would go on after a takeover, and end the sessions. */
const deletesRememberedMs = 10_000;

/** Answers whether this kernel has the flows of another firewall's sample. It repairs nothing, which would bias the sample. */
export class ProofAnswers {
  readonly #node: string;
  readonly #dependencies: ProofAnswersDependencies;
  readonly #row = new FlowRecord();
  /** Replicated entries that another program has changed. They are compared with the table until they agree. */
  readonly #changed = new Set<FlowRecord>();
  readonly #failure = new LastingFailure();
  #requests = 0;
  #busySinceMs = 0;
  #deletes = { count: 0, atMs: Number.NEGATIVE_INFINITY };

  constructor(node: string, dependencies: ProofAnswersDependencies) {
    this.#node = node;
    this.#dependencies = dependencies;
  }

  get isKernelLate(): boolean {
    return (
      this.#requests > 0 &&
      this.#dependencies.clock.nowMs() - this.#busySinceMs > proofDeadlineMs / 2
    );
  }

  /** Why this standby is not ready, or null. */
  get lastingFailure(): string | null {
    return this.#failure.textAt(this.#dependencies.clock.nowMs());
  }

  /** Twice a second. */
  check(): void {
    const { counters, clock } = this.#dependencies;
    const count = counters.foreignDeletes['restored'] ?? 0;
    if (count > this.#deletes.count) this.#deletes = { count, atMs: clock.nowMs() };
  }

  /** Another program has changed an entry of this standby. */
  onForeignChange(entry: FlowFields): void {
    if (this.#changed.size < changedMax && this.#rowOf(entry)) this.#changed.add(copyOfFlow(entry));
  }

  async onRequest({ node, id, sequence, operations: packed }: PeerMessage): Promise<void> {
    if (this.#requests >= requestsMax) return;
    const { kernel, consensus, synthetic } = this.#dependencies;
    const flows = unpackFlows(packed);
    const operations = new Uint8Array(1 + flows.length);
    if (this.#requests === 0) this.#busySinceMs = this.#dependencies.clock.nowMs();
    this.#requests += 1;
    const [isWritten, isChanged] = await Promise.all([
      synthetic.write(),
      this.#hasChangedEntries(),
      kernel.lookup(flows, 'original', (at, entry) => {
        operations[1 + at] = Number(this.#wouldCarry(entry, flows[at]!));
      }),
    ]).finally(() => {
      this.#requests -= 1;
    });
    const isLacking = (flow: FlowFields, at: number): boolean => {
      const row = operations[1 + at] === 1 ? null : this.#rowOf(flow);
      return row !== null && this.#wouldCarry(row, flow);
    };
    const lacking = flows.filter(isLacking);
    if (isChanged || lacking.length > 0) this.#dependencies.onDifference();
    operations[0] = isWritten ? this.#state(sequence, isChanged) : StandbyState.refusing;
    const answer = { kind: PeerMessageKind.proofAnswer, node: this.#node, id, sequence };
    consensus.sendDirect(node, encodeProofMessage({ ...answer, operations }));
    await this.#noteResult(operations[0], lacking);
  }

  /** A kernel that is behind the log has its own rule. */
  async #noteResult(state: number, lacking: readonly FlowFields[]): Promise<void> {
    const { kernel, clock, isReady } = this.#dependencies;
    if (!isReady() && this.lastingFailure === null) return;
    const { overdue } = this.#failure;
    const wrong = new Set(overdue.filter((it) => this.#isOpenRow(it)));
    if (wrong.size > 0) {
      await kernel.lookup(overdue, 'original', (at, entry) => {
        const row = this.#rowOf(entry);
        if (row && this.#wouldCarry(entry, row)) wrong.delete(overdue[at]!);
      });
    }
    const failure = state === StandbyState.behind ? null : (stateFailures[state]?.failure ?? null);
    this.#failure.note(failure, [...lacking, ...wrong], clock.nowMs());
  }

  #isOpenRow(flow: FlowFields): boolean {
    const row = this.#rowOf(flow);
    return row !== null && !isClosedTcp(row);
  }

  async #hasChangedEntries(): Promise<boolean> {
    const flows = [...this.#changed];
    const wrong = new Set<number>();
    await this.#dependencies.kernel.lookup(flows, 'original', (at, entry) => {
      const row = this.#rowOf(entry);
      if (row && !isClosedTcp(row) && !this.#wouldCarry(entry, row)) wrong.add(at);
    });
    for (const [at, flow] of flows.entries()) if (!wrong.has(at)) this.#changed.delete(flow);
    return wrong.size > 0;
  }

  #state(index: number, isChanged: boolean): number {
    const { clock, synthetic, kernelIndex } = this.#dependencies;
    if (synthetic.areEventsLate) return StandbyState.noEvents;
    if (clock.nowMs() - this.#deletes.atMs < deletesRememberedMs) return StandbyState.deleted;
    if (isChanged) return StandbyState.changed;
    return kernelIndex() < index ? StandbyState.behind : StandbyState.ok;
  }

  #wouldCarry(entry: FlowFields, flow: FlowFields): boolean {
    const hasNat = sameReply(entry, flow) && (flow.status & ~entry.status & natBits) === 0;
    const isOpen = !isClosedTcp(entry) && !isStray(entry, flow);
    return sameKey(entry, flow) && hasNat && isOpen && this.#hasMark(entry, flow);
  }

  /** Rules may change a mark with every packet, so the committed one will do. */
  #hasMark(entry: FlowFields, flow: FlowFields): boolean {
    return markOf(entry) === markOf(flow) || markOf(entry) === markOf(this.#rowOf(flow) ?? flow);
  }

  /** Valid until the next call. */
  #rowOf(flow: FlowFields): FlowRecord | null {
    const { table } = this.#dependencies;
    const slot = table.find(flow);
    if (slot < 0) return null;
    table.read(slot, this.#row);
    return this.#row;
  }
}
