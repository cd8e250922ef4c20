import { ConntrackStatus, ConntrackTcpFlag, TcpState } from '@raftwall/netlink/constants';
import { KernelEventKind } from '../src/base/ports.ts';
import { replyKeyOf } from '../src/replication/flows/flow-place.ts';
import { isClosedTcp } from '../src/replication/flows/tcp-tracking.ts';
import { Connection } from './connection.ts';
import type { ConntrackModel, Entry } from './conntrack-model.ts';
import { simTimeouts } from './sim-kernel.ts';

const { synSent, synReceived, established, finWait, closeWait, lastAck, timeWait } = TcpState;
const { seenReply, assured } = ConntrackStatus;
const { closeInit, maxAckSet } = ConntrackTcpFlag;

export type Packet = 'syn-ack' | 'ack' | 'fin' | 'rst';
export type Direction = 'original' | 'reply';

/** The next state, as in nf_conntrack_proto_tcp.c. null: the packet is invalid. A state that is not listed stays. */
const transitions: Record<Packet, Record<number, number | null>> = {
  'syn-ack': { [synSent]: synReceived },
  ack: { [synSent]: null, [synReceived]: established, [finWait]: closeWait, [lastAck]: timeWait },
  fin: {
    [synSent]: null,
    [synReceived]: finWait,
    [established]: finWait,
    [finWait]: lastAck,
    [closeWait]: lastAck,
  },
  rst: { [synReceived]: TcpState.close, [established]: TcpState.close },
};
const shortSeconds = 5;

/** A connection whose packets pass firewalls one by one, each where the routers send it. */
export class RoutedConnection extends Connection {
  keepaliveAtMs = 0;
  /** When a packet of it last passed. */
  usedAtMs = 0;
  /** Its own id, and those of a hasty client's other connections with both of its tuples. A kernel cannot tell them apart. */
  readonly marks = new Set<number>([this.id]);
  #first: Entry | null = null;

  shareMarks(other: RoutedConnection): void {
    if (other.key !== this.key || other.replyKey !== this.replyKey) return;
    this.marks.add(other.id);
    other.marks.add(this.id);
  }

  /** The first packet. @param firstPort of the firewall's range of NAT ports */
  start(conntrack: ConntrackModel, firstPort: number): void {
    const entry = this.begin(conntrack, firstPort);
    [this.replyKey, this.origin, this.#first] = [entry.replyKey, conntrack, entry];
  }

  /** The first reply, which the kernel may hold or drop. `onDone` gets the id of the connection that the kernel takes it for. */
  reply(conntrack: ConntrackModel, onDone: (hasPassed: boolean, takenFor?: number) => void): void {
    const pass = (): void =>
      onDone(this.send(conntrack, 'reply', 'syn-ack'), conntrack.find(this.replyKey)?.flow.mark);
    if (!conntrack.holdArrival(replyKeyOf(this.#first!.flow), pass)) pass();
  }

  /** The handshake has failed. The next SYN would end a closed entry. */
  giveUp(): void {
    const [origin, first] = [this.origin!, this.#first!];
    if (origin.entries.has(first) && isClosedTcp(first.flow)) origin.destroy(first);
  }

  /** UDP ignores the kind. @returns whether the packet passed */
  send(conntrack: ConntrackModel, direction: Direction, packet: Packet): boolean {
    const entry = conntrack.find(this.key);
    if (entry?.replyKey !== this.replyKey || !this.marks.has(entry.flow.mark)) return false;
    const { flow } = entry;
    const { status, tcpState } = flow;
    if (packet === 'syn-ack') this.reuse(entry);
    const isIgnored = packet === 'ack' && direction === 'reply' && tcpState === synReceived;
    const next = this.endpoint.isTcp && !isIgnored ? transitions[packet][flow.tcpState] : undefined;
    if (next === null) return false;
    flow.tcpState = next ?? tcpState;
    entry.lastPacket = packet === 'rst' ? packet : null;
    if (direction === 'reply') flow.status |= seenReply;
    const isStream = this.endpoint.isTcp ? next === established : packet === 'ack';
    if (isStream && status & seenReply) flow.status |= assured;
    if (this.endpoint.isTcp) {
      const flags = maxAckSet | (next === finWait ? closeInit : 0);
      flow[direction === 'original' ? 'tcpFlagsOriginal' : 'tcpFlagsReply'] |= flags;
    }
    conntrack.packets += 1;
    conntrack.refresh(entry, this.#secondsOf(entry));
    if (flow.status !== status || flow.tcpState !== tcpState) {
      conntrack.emit(KernelEventKind.update, entry);
    }
    return true;
  }

  #secondsOf({ flow }: Entry): number {
    if (!this.endpoint.isTcp) return simTimeouts.udpStreamSeconds;
    return flow.tcpState === established ? simTimeouts.tcpEstablishedSeconds : shortSeconds;
  }
}
