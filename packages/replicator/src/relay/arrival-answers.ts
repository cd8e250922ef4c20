import type { FlowFields, FlowRecord } from '@raftwall/flow-table';
import { TcpState } from '@raftwall/netlink/constants';
import type { NodeContext } from '../dependencies.ts';
import { sameKey, sameReply } from '../flows/flow-place.ts';
import { isClosingTcp, stageOf } from '../flows/flow-progress.ts';
import { copyOfFlow, packFlows, unpackFlows } from '../flows/packed-flows.ts';
import { isClosedTcp, isHalfOpenTcp, isReplied } from '../flows/tcp-tracking.ts';
import { isInjectable } from '../inject/refused-attributes.ts';
import { Errno, type Kernel, type KernelBatch, KernelEventKind } from '../ports.ts';
import { afterReply, BatchPool, needsClaim } from './first-replies.ts';
import {
  encodePeerMessage,
  flowsPerMessageMax,
  type PeerMessage,
  PeerMessageKind,
} from './messages.ts';

export interface ArrivalAnswersDependencies extends NodeContext {
  readonly kernel: Kernel;
  readonly isReplicated: (flow: FlowFields) => boolean;
  /** Whether this kernel has every flow of the table that still lives. */
  readonly isInSync: () => boolean;
  /** Takes a change as if a packet had made it in this kernel. */
  readonly onChange: (kind: number, entry: FlowFields) => void;
  /** This kernel is about to get a copy of a flow that passes other firewalls. */
  readonly onClaim: (flow: FlowFields) => void;
  /** It has the copy. */
  readonly onCopy: (flow: FlowFields) => void;
}

/** A claimed flow that the kernel has refused, and the entries that have its original tuple and its reply tuple. */
interface Refused {
  readonly flow: FlowRecord;
  same?: FlowRecord;
  other?: FlowRecord;
}

/** Further messages get no answer, and their packets pass at the deadline. */
const answeringMax = 256;

/** Asymmetric paths: answers the firewall that holds a first reply (ADR 16). */
export class ArrivalAnswers {
  readonly #node: string;
  readonly #dependencies: ArrivalAnswersDependencies;
  readonly #batches: BatchPool;
  #answering = 0;

  constructor(node: string, dependencies: ArrivalAnswersDependencies) {
    this.#node = node;
    this.#dependencies = dependencies;
    this.#batches = new BatchPool(dependencies.kernel);
  }

  /** @param message a query, a claim or a refusal */
  async answer({ kind, node, id, operations }: PeerMessage): Promise<void> {
    const { consensus, isInSync } = this.#dependencies;
    if (this.#answering >= answeringMax) return;
    const flows = unpackFlows(operations).slice(0, flowsPerMessageMax);
    this.#answering += 1;
    try {
      const found = await (kind === PeerMessageKind.claim
        ? this.grant(flows)
        : this.#find(flows, kind === PeerMessageKind.query));
      const answer = { node: this.#node, id, isInSync: isInSync(), operations: packFlows(found) };
      consensus.sendDirect?.(node, encodePeerMessage({ kind: PeerMessageKind.answer, ...answer }));
    } finally {
      this.#answering -= 1;
    }
  }

  /** @returns the flows of these packets */
  async #find(packets: readonly FlowRecord[], mayReply: boolean): Promise<readonly FlowRecord[]> {
    const { kernel, isReplicated } = this.#dependencies;
    const found: FlowRecord[] = [];
    const replied: FlowRecord[] = [];
    await kernel.lookup(packets, 'original', (position, entry) => {
      if (!isReplicated(entry)) return;
      const [flow, packet] = [copyOfFlow(entry), packets[position]!];
      found.push(flow);
      if (mayReply && !sameKey(flow, packet) && !needsClaim(flow, packet)) replied.push(flow);
    });
    await this.#batches.execute((batch) => {
      for (const entry of replied) this.#leaveSynSent(entry, batch);
    });
    return found;
  }

  /**
   * A kernel does not hand out a NAT port that one of its entries has, so each gets a copy of the flow.
   *
   * @returns the other flows to which this kernel had handed out these ports
   */
  async grant(claimed: readonly FlowRecord[]): Promise<readonly FlowRecord[]> {
    const { kernel, isReplicated } = this.#dependencies;
    const flows = claimed.filter((it) => isReplicated(it) && isInjectable(it));
    const rivals: FlowRecord[] = [];
    for (const flow of flows) this.#dependencies.onClaim(flow);
    let refused = await this.#write((batch) => flows.map((flow) => this.#create(flow, batch)));
    // A packet may take the port between the look-up and the write.
    for (let tries = 0; tries < 3 && refused.length > 0; tries += 1) {
      const found = refused.map((flow): Refused => ({ flow }));
      const note = (position: number, entry: FlowFields): void => {
        const it = found[position]!;
        it[sameKey(entry, it.flow) ? 'same' : 'other'] = copyOfFlow(entry);
      };
      await Promise.all([
        kernel.lookup(refused, 'original', note),
        kernel.lookup(refused, 'reply', note),
      ]);
      rivals.push(...found.flatMap(({ other }) => (other && !isReplied(other) ? [other] : [])));
      refused = await this.#write((batch) =>
        found.flatMap((it) => this.#displace(it, batch) ?? []),
      );
    }
    return rivals;
  }

  /** An open flow that has the port keeps it from being handed out as well, and the log decides. A closed connection and a failed handshake give way. */
  #displace({ flow, same, other }: Refused, batch: KernelBatch): Copy | null {
    const { onChange } = this.#dependencies;
    const hasRival =
      other !== undefined && (!isReplied(other) || isHalfOpenTcp(other) || isClosedTcp(other));
    if (hasRival) {
      other.timeoutSeconds = 0;
      onChange(KernelEventKind.destroy, other);
      batch.delete(other);
    }
    if (same !== undefined && !isEarlierTry(same, flow)) this.#leaveSynSent(same, batch);
    else if (other === undefined || hasRival) {
      if (same !== undefined) batch.delete(same);
      return this.#create(flow, batch);
    }
    return null;
  }

  /** The copy expires no later than the entry that the first packet has made. */
  #create(flow: FlowRecord, batch: KernelBatch): Copy {
    const copy = { flow: afterReply(flow), position: batch.count };
    batch.create(copy.flow, { timeoutSeconds: Math.max(1, flow.timeoutSeconds), withStatus: true });
    return copy;
  }

  /** @returns the copies that the kernel has refused */
  async #write(fill: (batch: KernelBatch) => readonly Copy[]): Promise<readonly FlowRecord[]> {
    let copies: readonly Copy[] = [];
    const errnos = await this.#batches.execute((batch) => {
      copies = fill(batch);
    });
    const isTaken = ({ position }: Copy): boolean => errnos[position] === Errno.none;
    for (const { flow } of copies.filter(isTaken)) this.#dependencies.onCopy(flow);
    return copies.filter((it) => !isTaken(it)).map(({ flow }) => flow);
  }

  /** The client's ACK is invalid in SYN_SENT, so the entry here leaves that state before the SYN-ACK passes there. */
  #leaveSynSent(entry: FlowRecord, batch: KernelBatch): void {
    if (stageOf(entry) !== TcpState.synSent) return;
    const replied = afterReply(entry);
    this.#dependencies.onChange(KernelEventKind.update, replied);
    batch.update(replied, { timeoutSeconds: entry.timeoutSeconds, withStatus: true });
  }
}

/** Whether the entry is closing, or is a handshake that has got another NAT port. */
function isEarlierTry(entry: FlowFields, flow: FlowFields): boolean {
  return isClosingTcp(entry) || (isHalfOpenTcp(entry) && !sameReply(entry, flow));
}

/** A create in a batch. */
interface Copy {
  readonly flow: FlowRecord;
  readonly position: number;
}
