import {
  FlowAttribute,
  type FlowFields,
  type FlowKeyFields,
  type FlowRecord,
} from '@raftwall/flow-table';
import { ConntrackStatus, ConntrackTcpFlag, Protocol, TcpState } from '@raftwall/netlink/constants';
import { type Clock, Errno, KernelEventKind, syntheticDestination } from '../src/base/ports.ts';
import { ipv4Word } from '../src/replication/flows/ipv4-set.ts';
import { mergeFlow } from '../src/replication/flows/merge-flow.ts';
import { copyOfFlow } from '../src/replication/flows/packed-flows.ts';

/** One entry of the table. */
export interface Entry {
  readonly flow: FlowRecord;
  readonly originalKey: string;
  readonly replyKey: string;
  expiresAtMs: number;
  /** Packets created it, and not a netlink message. */
  readonly isOwn: boolean;
  /** The last packet, if that was the client's SYN or RST. It decides how the tuple's next connection begins. */
  lastPacket?: 'syn' | 'rst' | null;
}

/** One netlink request. `update` changes the attributes that its flow carries. */
export interface Request {
  readonly verb: 'create' | 'update' | 'excuse' | 'delete';
  readonly flow: FlowRecord;
}

export type EventListener = (kind: number, flow: FlowRecord, portId: number) => void;

/** Queues a flow's first reply, and calls `pass` when it is released. @returns false if the reply passes at once */
export type HoldReply = (entry: Entry, pass: () => void) => boolean;

const { beLiberal, dataUnacknowledged, sackPermitted, windowScale } = ConntrackTcpFlag;
/** Every create or update with a TCP state sets these. */
const liberalFlags = beLiberal | sackPermitted | windowScale;
/** The TCP flags that a message can set. */
const settableFlags = 0x0f;
/** The kernel refuses to clear these. */
const stickyStatus = ConntrackStatus.seenReply | ConntrackStatus.assured;
const ownPortId = 1;
const updatable = FlowAttribute.status | FlowAttribute.mark | FlowAttribute.tcp;

export function originalKeyOf(flow: FlowFields): string {
  return tupleKey(flow, flow.originalSource, flow.originalDestination, flow.originalL4);
}

export function replyKeyOf(flow: FlowFields): string {
  return tupleKey(flow, flow.replySource, flow.replyDestination, flow.replyL4);
}

export function isSynthetic(flow: FlowFields): boolean {
  return ipv4Word(flow.originalDestination) === ipv4Word(syntheticDestination);
}

function tupleKey(flow: FlowFields, source: Uint8Array, target: Uint8Array, l4: number): string {
  return `${flow.protocol} ${ipv4Word(source)} ${ipv4Word(target)} ${l4}`;
}

/**
 * A model of one kernel's IPv4 conntrack table. `packages/daemon/test/kernel/kernel-contract.test.ts` checks it against the
 * real one.
 */
export class ConntrackModel {
  /** When the last daemon started here that needed a snapshot. */
  lateStartMs = -1;
  /** Receives the changes that packets, timeouts and other programs make. */
  listener: EventListener | null = null;
  holdReply: HoldReply = () => false;
  /** Queues a packet before conntrack sees it, as `holdReply` does after. */
  holdArrival: (tuple: FlowKeyFields, pass: () => void) => boolean = () => false;
  /** Forwarded so far. */
  packets = 0;
  /** A ruleset with connection tracking and NAT is loaded. */
  hasRuleset = true;
  /** Its events reach the listener. */
  hasEvents = true;
  readonly entries = new Set<Entry>();
  readonly #clock: Pick<Clock, 'nowMs'>;
  /** Each entry under both of its tuples. */
  readonly #byTuple = new Map<string, Entry>();

  constructor(clock: Pick<Clock, 'nowMs'>) {
    this.#clock = clock;
  }

  /** An entry whose time is over is deleted when it is looked up. */
  find(key: string): Entry | undefined {
    const entry = this.#byTuple.get(key);
    if (entry === undefined || entry.expiresAtMs > this.#clock.nowMs()) return entry;
    this.destroy(entry);
    return undefined;
  }

  /** The entry as a dump or an event shows it, valid until the next change. */
  read(entry: Entry): FlowRecord {
    const leftMs = Math.max(0, entry.expiresAtMs - this.#clock.nowMs());
    entry.flow.timeoutSeconds = Math.floor(leftMs / 1000);
    return entry.flow;
  }

  /** A first packet. Neither tuple may be in use. */
  insert(flow: FlowRecord): Entry {
    const entry = this.#add(flow, true);
    this.emit(KernelEventKind.new, entry);
    return entry;
  }

  refresh(entry: Entry, timeoutSeconds: number): void {
    entry.expiresAtMs = this.#clock.nowMs() + 1000 * timeoutSeconds;
  }

  emit(kind: number, entry: Entry, portId = 0): void {
    if (this.listener === null || !this.hasEvents) return;
    const flow = copyOfFlow(this.read(entry));
    // A DESTROY has a timeout only if time was left.
    if (kind === KernelEventKind.destroy && flow.timeoutSeconds === 0) {
      flow.attributes &= ~FlowAttribute.timeout;
    }
    this.listener(kind, flow, portId);
  }

  /** @param portId of the program that deletes it; 0 for the kernel itself */
  destroy(entry: Entry, portId = 0): void {
    this.#remove(entry);
    this.emit(KernelEventKind.destroy, entry, portId);
  }

  collectGarbage(): void {
    const nowMs = this.#clock.nowMs();
    for (const entry of this.entries) if (entry.expiresAtMs <= nowMs) this.destroy(entry);
  }

  /** A request of the listener's own process, which gets an event only for the proof's synthetic entry. @returns the errno */
  execute({ verb, flow }: Request): number {
    const entry = this.find(originalKeyOf(flow));
    if (verb === 'create') return entry === undefined ? this.#create(flow) : Errno.eexist;
    if (entry === undefined) return Errno.enoent;
    if (verb === 'update') return this.#update(entry, flow);
    if (verb === 'delete') this.#remove(entry);
    else setFlags(entry.flow, beLiberal, beLiberal | dataUnacknowledged);
    return Errno.none;
  }

  #create(flow: FlowRecord): number {
    if (this.find(replyKeyOf(flow)) !== undefined) return Errno.eexist;
    if (flow.attributes & FlowAttribute.tcp) {
      setFlags(flow, liberalFlags, ~settableFlags);
    } else if (flow.protocol === Protocol.tcp && flow.status & ConntrackStatus.seenReply) {
      flow.attributes |= FlowAttribute.tcp;
      flow.tcpState = TcpState.established;
      setFlags(flow, liberalFlags, ~0);
    } else {
      flow.tcpState = 0;
    }
    const entry = this.#add(flow, false);
    if (isSynthetic(flow)) this.emit(KernelEventKind.new, entry, ownPortId);
    return Errno.none;
  }

  #update(entry: Entry, change: FlowRecord): number {
    const { flow } = entry;
    const { attributes } = change;
    // The timeout is set first, so a refused update sets it too.
    if (attributes & FlowAttribute.timeout) this.refresh(entry, change.timeoutSeconds);
    const cleared = attributes & FlowAttribute.status ? flow.status & ~change.status : 0;
    if (cleared & stickyStatus) return Errno.ebusy;
    change.attributes &= updatable;
    change.status = flow.status | (change.status & stickyStatus);
    change.tcpFlagsOriginal = flow.tcpFlagsOriginal | (change.tcpFlagsOriginal & settableFlags);
    change.tcpFlagsReply = flow.tcpFlagsReply | (change.tcpFlagsReply & settableFlags);
    setFlags(change, liberalFlags, 0);
    mergeFlow(flow, change);
    return Errno.none;
  }

  #add(flow: FlowRecord, isOwn: boolean): Entry {
    const [originalKey, replyKey] = [originalKeyOf(flow), replyKeyOf(flow)];
    const entry = { flow, originalKey, replyKey, expiresAtMs: 0, isOwn };
    this.refresh(entry, flow.timeoutSeconds);
    this.entries.add(entry);
    this.#byTuple.set(originalKey, entry).set(replyKey, entry);
    return entry;
  }

  #remove(entry: Entry): void {
    this.entries.delete(entry);
    this.#byTuple.delete(entry.originalKey);
    this.#byTuple.delete(entry.replyKey);
  }
}

function setFlags(flow: FlowFields, set: number, clear: number): void {
  flow.tcpFlagsOriginal = (flow.tcpFlagsOriginal & ~clear) | set;
  flow.tcpFlagsReply = (flow.tcpFlagsReply & ~clear) | set;
}
