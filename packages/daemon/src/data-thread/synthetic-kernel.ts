import { setImmediate } from 'node:timers/promises';
import { type FlowFields, FlowRecord } from '@raftwall/flow-table';
import {
  ConntrackAttribute,
  ConntrackCursor,
  ConntrackEntry,
  ConntrackKind,
  ConntrackStatus,
  Protocol,
  SingleDatagram,
} from '@raftwall/netlink';
import { TcpState } from '@raftwall/netlink/constants';
import { MessageWriter, writeEvent } from '@raftwall/netlink/internal';
import type { HeldReply, KernelBatch, KernelHandlers, ReplyQueue } from '@raftwall/replicator';
import { InjectBatch } from './inject-batch.ts';

const flowsPerRound = 8;
const { seenReply, assured, sourceNat } = ConntrackStatus;
const { reply, status, timeout, mark, tcp } = ConntrackAttribute;
const states = [
  TcpState.synSent,
  TcpState.synReceived,
  TcpState.established,
  TcpState.finWait,
  TcpState.timeWait,
];

/** The kernel of the warm-up. It encodes every command and sends none, and its events pass the real decoder. */
export class SyntheticKernel {
  readonly replyQueue: ReplyQueue = {
    listen: (listener) => {
      this.#onReplies = listener;
    },
    release: () => {},
  };
  readonly #messages = new MessageWriter();
  readonly #datagram = new SingleDatagram();
  readonly #cursor = new ConntrackCursor(this.#datagram);
  readonly #entry = new ConntrackEntry();
  #onReplies: (replies: readonly HeldReply[]) => void = () => {};
  #handlers: KernelHandlers | null = null;
  #firstFlow = 0;

  async listen(handlers: KernelHandlers): Promise<void> {
    this.#handlers = handlers;
  }

  hurry(): void {}

  async caughtUp(): Promise<void> {}

  newBatch(): KernelBatch {
    return new InjectBatch('liberal');
  }

  async execute(batch: KernelBatch): Promise<Int32Array> {
    return new Int32Array(batch.count);
  }

  async lookup(
    flows: readonly FlowFields[],
    _by: string,
    found: (at: number, entry: FlowFields) => void,
  ): Promise<void> {
    for (const [at, { originalL4 }] of flows.entries())
      found(at, this.#fill(0xffff - (originalL4 >>> 16), TcpState.synReceived));
  }

  count(): number {
    return 0;
  }

  countMax(): number {
    return 262_144;
  }

  /** Takes a few new flows through their lives. */
  async runFlows(holdsReplies: boolean): Promise<void> {
    const flows = Array.from({ length: flowsPerRound }, () => this.#firstFlow++);
    for (const state of states) {
      this.#emit(
        flows,
        state,
        state === TcpState.synSent ? ConntrackKind.new : ConntrackKind.update,
      );
      if (holdsReplies && state === TcpState.synSent)
        this.#onReplies(flows.map((id) => this.#heldReply(id)));
      await setImmediate();
    }
    this.#emit(flows, TcpState.timeWait, ConntrackKind.destroy);
  }

  #heldReply(id: number): HeldReply {
    const key = new FlowRecord();
    key.copyKeyFrom(this.#fill(id, TcpState.synReceived));
    return { id, key };
  }

  #emit(flows: readonly number[], state: number, kind: ConntrackKind): void {
    const messages = this.#messages;
    messages.clear();
    for (const flow of flows) writeEvent(messages, kind, this.#fill(flow, state));
    this.#datagram.of(messages.bytes, messages.length);
    this.#handlers?.onEvents(this.#cursor);
  }

  /** The addresses are for documentation (RFC 5737). Every fourth flow is UDP. */
  #fill(flow: number, state: number): ConntrackEntry {
    const [entry, port] = [this.#entry, 0xffff - flow];
    const hasNat = flow % 3 === 0;
    entry.protocol = flow % 4 === 0 ? Protocol.udp : Protocol.tcp;
    entry.attributes = reply | status | timeout | (entry.protocol === Protocol.tcp ? tcp : 0);
    entry.originalSource.set([192, 0, 2, 1]);
    entry.originalDestination.set([198, 51, 100, 1]);
    entry.replySource.set(entry.originalDestination);
    entry.replyDestination.set(hasNat ? [203, 0, 113, 1] : entry.originalSource);
    entry.originalL4 = ((port << 16) | 443) >>> 0;
    entry.replyL4 = (443 << 16) | port;
    entry.status =
      (state > TcpState.synSent ? seenReply : 0) | (state > TcpState.synReceived ? assured : 0);
    if (hasNat) entry.status |= sourceNat;
    if (flow % 5 === 0) entry.attributes |= mark;
    entry.tcpState = state;
    entry.timeoutSeconds = 120;
    return entry;
  }
}
