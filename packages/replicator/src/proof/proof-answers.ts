import { type FlowFields, FlowRecord } from '@raftwall/flow-table';
import { ConntrackStatus } from '@raftwall/netlink/constants';
import type { NodeContext } from '../dependencies.ts';
import { markOf, sameKey, sameReply } from '../flows/flow-place.ts';
import { unpackFlows } from '../flows/packed-flows.ts';
import { isClosedTcp, isStraySyn } from '../flows/tcp-tracking.ts';
import type { Kernel } from '../ports.ts';
import { type PeerMessage, PeerMessageKind } from '../relay/messages.ts';
import { encodeProofMessage, StandbyState } from './proof-messages.ts';
import type { SyntheticEntry } from './synthetic-entry.ts';

export interface ProofAnswersDependencies extends NodeContext {
  readonly kernel: Kernel;
  readonly synthetic: SyntheticEntry;
  readonly kernelIndex: () => number;
}

const natBits = ConntrackStatus.sourceNat | ConntrackStatus.destinationNat;
/** Further requests get no answer. */
const requestsMax = 16;
/** Deleted entries are restored too fast for a sample to show. The program would go on after a takeover, and end the sessions. */
const deletesRememberedMs = 10_000;

/** Answers whether this kernel has the flows of another firewall's sample. It repairs nothing, which would bias the sample. */
export class ProofAnswers {
  readonly #node: string;
  readonly #dependencies: ProofAnswersDependencies;
  readonly #row = new FlowRecord();
  #requests = 0;
  #deletes = { count: 0, atMs: Number.NEGATIVE_INFINITY };

  constructor(node: string, dependencies: ProofAnswersDependencies) {
    this.#node = node;
    this.#dependencies = dependencies;
  }

  /** Twice a second. */
  check(): void {
    const { counters, clock } = this.#dependencies;
    const count = counters.foreignDeletes['restored'] ?? 0;
    if (count > this.#deletes.count) this.#deletes = { count, atMs: clock.nowMs() };
  }

  async onRequest({ node, id, sequence, operations: packed }: PeerMessage): Promise<void> {
    if (this.#requests >= requestsMax) return;
    const { kernel, consensus, synthetic } = this.#dependencies;
    const flows = unpackFlows(packed);
    const operations = new Uint8Array(1 + flows.length);
    this.#requests += 1;
    const [isWritten] = await Promise.all([
      synthetic.write(),
      kernel.lookup(flows, 'original', (at, entry) => {
        operations[1 + at] = Number(this.#wouldCarry(entry, flows[at]!));
      }),
    ]).finally(() => {
      this.#requests -= 1;
    });
    operations[0] = isWritten ? this.#state(sequence) : StandbyState.refusing;
    const answer = { kind: PeerMessageKind.proofAnswer, node: this.#node, id, sequence };
    consensus.sendDirect?.(node, encodeProofMessage({ ...answer, operations }));
  }

  #state(index: number): number {
    const { clock, synthetic, kernelIndex } = this.#dependencies;
    if (synthetic.areEventsLate) return StandbyState.noEvents;
    if (clock.nowMs() - this.#deletes.atMs < deletesRememberedMs) return StandbyState.deleted;
    return kernelIndex() < index ? StandbyState.behind : StandbyState.ok;
  }

  #wouldCarry(entry: FlowFields, flow: FlowFields): boolean {
    const hasNat = sameReply(entry, flow) && (flow.status & ~entry.status & natBits) === 0;
    const isOpen = !isClosedTcp(entry) && !isStraySyn(entry, flow);
    return sameKey(entry, flow) && hasNat && isOpen && this.#hasMark(entry, flow);
  }

  /** Rules may change a mark with every packet, so the committed one will do. */
  #hasMark(entry: FlowFields, flow: FlowFields): boolean {
    if (markOf(entry) === markOf(flow)) return true;
    const { table } = this.#dependencies;
    const slot = table.find(flow);
    if (slot >= 0) table.read(slot, this.#row);
    return slot >= 0 && markOf(entry) === markOf(this.#row);
  }
}
