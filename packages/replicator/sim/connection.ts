import { FlowAttribute, FlowRecord } from '@raftwall/flow-table';
import { ConntrackStatus, ConntrackTcpFlag, Protocol, TcpState } from '@raftwall/netlink/constants';
import { parseAddress } from '../src/base/address.ts';
import { KernelEventKind } from '../src/base/ports.ts';
import { copyOfFlow } from '../src/replication/flows/packed-flows.ts';
import { isClosedTcp, isReplied } from '../src/replication/flows/tcp-tracking.ts';
import { type ConntrackModel, type Entry, originalKeyOf, replyKeyOf } from './conntrack-model.ts';
import { simTimeouts } from './sim-kernel.ts';
import { vipOf } from './site-plan.ts';

const { tcp, udp } = Protocol;
const { synSent, synReceived, established, timeWait } = TcpState;
const { seenReply, assured, confirmed, sourceNat } = ConntrackStatus;
const { closeInit, maxAckSet } = ConntrackTcpFlag;
const timeWaitSeconds = 1;
const unrepliedSeconds = 5;
export const queriedSeconds = 2;
export const serverAddress = '192.168.1.3';
const server = parseAddress(serverAddress).bytes;
const vips = [0, 1].map((group) => parseAddress(vipOf(group)).bytes);

/** The client's end of a connection. */
export interface Endpoint {
  readonly group: number;
  readonly isTcp: boolean;
  readonly client: number;
  readonly port: number;
  /** How long its mode keeps a new connection from the other firewalls. */
  readonly waitMs?: number;
}

/** A connection through SNAT, and what its packets do to a kernel. Its entries carry its id as their mark. */
export class Connection {
  readonly id: number;
  readonly endpoint: Endpoint;
  readonly key: string;
  /** A UDP flow may open again, with its old entry. */
  openedAtMs: number;
  /** The server knows the connection by this tuple. */
  replyKey = '';
  /** The kernel that its first packet passed. */
  origin: ConntrackModel | null = null;
  #natPort = 0;
  readonly #flow = new FlowRecord();

  constructor(id: number, endpoint: Endpoint, nowMs: number) {
    const { group, isTcp, client, port } = endpoint;
    const flow = this.#flow;
    this.id = id;
    this.endpoint = endpoint;
    this.openedAtMs = nowMs;
    flow.protocol = isTcp ? tcp : udp;
    flow.originalSource.set([192, 168, 10 + group, client]);
    flow.originalDestination.set(server);
    flow.originalL4 = (port << 16) | 22;
    flow.replySource.set(server);
    flow.replyDestination.set(vips[group]!);
    flow.status = confirmed | sourceNat;
    flow.timeoutSeconds = unrepliedSeconds;
    flow.mark = id;
    flow.tcpState = isTcp ? synSent : 0;
    const { reply, status, timeout, mark } = FlowAttribute;
    flow.attributes = reply | status | timeout | mark | (isTcp ? FlowAttribute.tcp : 0);
    this.key = originalKeyOf(flow);
  }

  toString(): string {
    return `#${this.id} (${this.endpoint.isTcp ? 'tcp' : 'udp'})`;
  }

  /** From then on it is replicated. */
  get dueAtMs(): number {
    return this.openedAtMs + (this.endpoint.waitMs ?? 0);
  }

  /** The entry with which this kernel would forward its packets. */
  entryIn(conntrack: ConntrackModel): Entry | undefined {
    const entry = conntrack.find(this.key);
    return entry?.replyKey === this.replyKey && entry.flow.tcpState !== timeWait
      ? entry
      : undefined;
  }

  /** The first packet. It may pass with an earlier connection's entry. */
  begin(conntrack: ConntrackModel, natPort: number = this.endpoint.port): Entry {
    const old = conntrack.find(this.key);
    if (old !== undefined && !isReplacedBySyn(old)) {
      old.lastPacket = 'syn';
      return old;
    }
    if (old !== undefined) conntrack.destroy(old);
    const flow = copyOfFlow(this.#flow);
    // SNAT keeps the source port if it is free.
    flow.replyL4 = (22 << 16) | natPort;
    while (conntrack.find(replyKeyOf(flow)) !== undefined) flow.replyL4 += 1;
    return conntrack.insert(flow);
  }

  /** The whole handshake, which waits while the kernel holds the reply. */
  open(conntrack: ConntrackModel, onOpen: () => void = () => {}, natPort?: number): void {
    const entry = this.begin(conntrack, natPort);
    [this.replyKey, this.#natPort] = [entry.replyKey, entry.flow.replyL4 & 0xffff];
    this.reuse(entry);
    this.#change(conntrack, entry, seenReply, synReceived, unrepliedSeconds);
    const pass = (): void => {
      conntrack.emit(KernelEventKind.update, entry);
      this.#advance(conntrack, entry, assured, established, this.#timeoutSeconds);
      onOpen();
    };
    this.#reply(conntrack, entry, pass);
  }

  /** One UDP datagram each way. The entry soon expires. */
  query(conntrack: ConntrackModel, natPort: number): void {
    const entry = this.begin(conntrack, natPort);
    [this.replyKey, this.#natPort] = [entry.replyKey, entry.flow.replyL4 & 0xffff];
    this.#change(conntrack, entry, seenReply, 0, queriedSeconds);
    this.#reply(conntrack, entry, () => conntrack.emit(KernelEventKind.update, entry));
  }

  /** The rules hold only the replies of flows in mode `sync`. */
  #reply(conntrack: ConntrackModel, entry: Entry, pass: () => void): void {
    if (this.endpoint.waitMs || !conntrack.holdReply(entry, pass)) pass();
  }

  /** A SYN-ACK restarts an earlier connection's entry, if the SYN has passed that too. The status stays. */
  protected reuse(entry: Entry): void {
    if (entry.lastPacket !== 'syn') return;
    const { flow } = entry;
    entry.lastPacket = null;
    flow.tcpState = synSent;
    flow.tcpFlagsOriginal = 0;
    flow.tcpFlagsReply &= ConntrackTcpFlag.beLiberal;
    flow.mark = this.id;
  }

  /** A packet each way. Without an entry they are dropped, as with `nf_conntrack_tcp_loose` 0. @returns whether they passed */
  use(conntrack: ConntrackModel): boolean {
    const entry = this.entryIn(conntrack);
    if (entry === undefined) return false;
    const { flow } = entry;
    conntrack.packets += 2;
    if (this.endpoint.isTcp) flow.tcpFlagsOriginal |= maxAckSet;
    if (flow.status & assured) conntrack.refresh(entry, this.#timeoutSeconds);
    else this.#advance(conntrack, entry, seenReply | assured, established, this.#timeoutSeconds);
    return true;
  }

  /** A UDP packet that meets no entry makes one that nobody answers. The client's gets a random NAT port, and the server's ends at the VIP. */
  stray(conntrack: ConntrackModel): void {
    const entry = conntrack.find(this.key) ?? this.begin(conntrack, 20_000 + this.id);
    const inbound =
      this.id % 2 === 0
        ? entry
        : (conntrack.find(this.replyKey) ?? conntrack.insert(this.#inbound()));
    for (const it of [entry, inbound])
      if (!isReplied(it.flow)) conntrack.refresh(it, unrepliedSeconds);
  }

  #inbound(): FlowRecord {
    const flow = copyOfFlow(this.#flow);
    const vip = vips[this.endpoint.group]!;
    for (const address of [flow.originalSource, flow.replyDestination]) address.set(server);
    for (const address of [flow.originalDestination, flow.replySource]) address.set(vip);
    flow.originalL4 = (22 << 16) | this.#natPort;
    flow.replyL4 = (this.#natPort << 16) | 22;
    flow.status = confirmed;
    return flow;
  }

  /** UDP only falls silent. @returns whether the packets passed */
  close(conntrack: ConntrackModel): boolean {
    if (!this.use(conntrack)) return false;
    if (this.endpoint.isTcp) {
      const entry = this.entryIn(conntrack)!;
      entry.flow.tcpFlagsOriginal |= closeInit;
      this.#advance(conntrack, entry, 0, timeWait, timeWaitSeconds);
    }
    return true;
  }

  get #timeoutSeconds(): number {
    return this.endpoint.isTcp ? simTimeouts.tcpEstablishedSeconds : simTimeouts.udpStreamSeconds;
  }

  #advance(
    conntrack: ConntrackModel,
    entry: Entry,
    status: number,
    tcpState: number,
    timeoutSeconds: number,
  ): void {
    this.#change(conntrack, entry, status, tcpState, timeoutSeconds);
    conntrack.emit(KernelEventKind.update, entry);
  }

  #change(
    conntrack: ConntrackModel,
    entry: Entry,
    status: number,
    tcpState: number,
    timeoutSeconds: number,
  ): void {
    entry.flow.status |= status;
    if (this.endpoint.isTcp) entry.flow.tcpState = tcpState;
    conntrack.refresh(entry, timeoutSeconds);
  }
}

function isReplacedBySyn({ flow, lastPacket }: Entry): boolean {
  const hasFin = ((flow.tcpFlagsOriginal | flow.tcpFlagsReply) & closeInit) !== 0;
  return isClosedTcp(flow) && (hasFin || lastPacket === 'rst');
}
