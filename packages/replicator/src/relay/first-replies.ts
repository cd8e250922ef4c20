import type { FlowFields, FlowRecord } from '@raftwall/flow-table';
import { ConntrackStatus, ConntrackTcpFlag, TcpState } from '@raftwall/netlink/constants';
import type { NodeContext } from '../dependencies.ts';
import { sameKey } from '../flows/flow-place.ts';
import { stageOf } from '../flows/flow-progress.ts';
import { copyOfFlow, packFlows } from '../flows/packed-flows.ts';
import { checksWindows, isReplied } from '../flows/tcp-tracking.ts';
import { isWitness } from '../log/cluster-state.ts';
import type { Kernel, KernelBatch } from '../ports.ts';
import { encodePeerMessage } from './messages.ts';

export interface GateOptions {
  readonly node: string;
  readonly deadlineMs: number;
}

/** The deadline where a release would drop the packet or endanger its connection. TCP takes a second to retransmit a handshake. */
export function longDeadlineMs({ deadlineMs }: GateOptions): number {
  return Math.max(deadlineMs, 1_000);
}

export interface GateDependencies extends NodeContext {
  readonly kernel: Kernel;
  readonly isReplicated: (flow: FlowFields) => boolean;
  /** Whether all members understand queries. */
  readonly isAgreed: () => boolean;
}

interface Question {
  readonly node: string;
  readonly kind: number;
  readonly flows: readonly FlowRecord[];
  readonly sequence?: number;
}

/** @returns the message's id, and the firewalls that it was sent to */
export function askFirewalls(
  { flows, ...question }: Question,
  { state, consensus, newId, isAgreed }: GateDependencies,
): { readonly id: string; readonly awaited: Set<string> } {
  const id = newId();
  const bytes = encodePeerMessage({ ...question, id, operations: packFlows(flows) });
  const others = isAgreed() ? state.members().filter((it) => it.id !== question.node) : [];
  const asked = others.filter((it) => !isWitness(it) && consensus.sendDirect?.(it.id, bytes));
  return { id, awaited: new Set(asked.map((it) => it.id)) };
}

/** Whether packets have made the entry, and no reply has passed. An entry that raftwall wrote is excused from the window check. */
export function isBegunHere(entry: FlowFields): boolean {
  return !isReplied(entry) && (stageOf(entry) === TcpState.none || checksWindows(entry));
}

/** Whether the packet is a first reply to a NAT port, which another firewall may have handed out as well. */
export function needsClaim(flow: FlowFields, packet: FlowFields): boolean {
  const hasNat = (flow.status & ConntrackStatus.sourceNat) !== 0;
  return hasNat && !isReplied(flow) && !sameKey(flow, packet);
}

export function afterReply(flow: FlowFields): FlowRecord {
  const replied = copyOfFlow(flow);
  replied.status |= ConntrackStatus.seenReply;
  if (stageOf(flow) === TcpState.synSent) replied.tcpState = TcpState.synReceived;
  return replied;
}

/** The next connection with a closing entry's tuples, as its SYN would have made it. */
export function reopened(entry: FlowFields, timeoutSeconds: number): FlowRecord {
  const flow = copyOfFlow(entry);
  flow.status &= ~(ConntrackStatus.seenReply | ConntrackStatus.assured);
  flow.tcpState = TcpState.synSent;
  flow.tcpFlagsOriginal &= ~ConntrackTcpFlag.closeInit;
  flow.tcpFlagsReply &= ~ConntrackTcpFlag.closeInit;
  flow.timeoutSeconds = timeoutSeconds;
  return flow;
}

const idleBatchesMax = 8;

/** Kernel batches for work that overlaps. A new one costs 64 KiB. */
export class BatchPool {
  readonly #kernel: Kernel;
  readonly #idle: KernelBatch[] = [];

  constructor(kernel: Kernel) {
    this.#kernel = kernel;
  }

  /** @returns the errno of each message that `fill` has written */
  async execute(fill: (batch: KernelBatch) => void): Promise<readonly number[]> {
    const batch = this.#idle.pop() ?? this.#kernel.newBatch();
    batch.reset();
    fill(batch);
    const errnos = batch.count === 0 ? [] : [...(await this.#kernel.execute(batch))];
    if (this.#idle.length < idleBatchesMax) this.#idle.push(batch);
    return errnos;
  }
}
