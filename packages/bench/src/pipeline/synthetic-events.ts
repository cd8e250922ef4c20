import { FlowAttribute, FlowRecord } from '@raftwall/flow-table';
import {
  CommandBatch,
  ConntrackCursor,
  type ConntrackEntry,
  ConntrackStatus,
  type DatagramSource,
} from '@raftwall/netlink';
import { AF_INET, Protocol, TcpState } from '@raftwall/netlink/constants';
import { sampleTcpFlags } from '../sample-flows.ts';

/** What happens to a flow, in this order. */
export type SyntheticKind = 'born' | 'answered' | 'ended';

/** Bytes between two messages: each is a datagram, as the kernel sends events. */
const slotBytes = 512;
/** Of struct nlmsghdr: type and flags. */
const typeAt = 4;
const flagsAt = 6;
const messageDelete = 2;
/** Values that stand in a template where a flow's number will. */
const markedAddress = [10, 0xab, 0xcd, 0xef];
const markedPort = 0xbeef;

interface Template {
  readonly bytes: Uint8Array;
  /** Where address and port of the client stand: in either tuple. */
  readonly addresses: readonly number[];
  readonly ports: readonly number[];
}

/**
 * Kernel events of TCP connections that are born, answered and ended, as the bytes in which the kernel sends them, without
 * a kernel. Flow n is the same whenever it is named; there are 2^24.
 */
export class SyntheticEvents implements DatagramSource {
  readonly view: DataView;
  offset = 0;
  end = 0;
  readonly cursor = new ConntrackCursor(this);
  readonly #bytes: Uint8Array;
  readonly #lengths: Uint16Array;
  readonly #templates: Readonly<Record<SyntheticKind, Template>> = {
    born: templateOf('born'),
    answered: templateOf('answered'),
    ended: templateOf('ended'),
  };
  #queued = 0;
  #next = 0;

  /** @param eventsMax Most events of one batch. */
  constructor(eventsMax: number) {
    this.#bytes = new Uint8Array(eventsMax * slotBytes);
    this.view = new DataView(this.#bytes.buffer);
    this.#lengths = new Uint16Array(eventsMax);
  }

  /** Begins another batch. */
  reset(): void {
    this.#queued = 0;
    this.#next = 0;
  }

  /** The same batch once more. */
  rewind(): void {
    this.#next = 0;
  }

  /** Adds an event to the batch, which `cursor` then reads. */
  push(kind: SyntheticKind, number: number): void {
    const { bytes, addresses, ports } = this.#templates[kind];
    const target = this.#bytes;
    const at = this.#queued * slotBytes;
    target.set(bytes, at);
    for (const place of addresses) {
      target[at + place + 1] = number >>> 16;
      target[at + place + 2] = number >>> 8;
      target[at + place + 3] = number;
    }
    for (const place of ports) {
      target[at + place] = 0x80 | ((number >>> 8) & 0x7f);
      target[at + place + 1] = number;
    }
    this.#lengths[this.#queued] = bytes.length;
    this.#queued += 1;
  }

  nextDatagram(): boolean {
    if (this.#next === this.#queued) return false;
    this.offset = this.#next * slotBytes;
    this.end = this.offset + this.#lengths[this.#next]!;
    this.#next += 1;
    return true;
  }
}

/** A message that makes an entry has what the kernel tells of one; type and flags are the event's. */
function templateOf(kind: SyntheticKind): Template {
  const flow = new FlowRecord();
  fillConnection(flow);
  if (kind === 'born') {
    flow.status = ConntrackStatus.confirmed;
    flow.tcpState = TcpState.synSent;
  }
  if (kind === 'ended') flow.tcpState = TcpState.timeWait;
  const batch = new CommandBatch();
  batch.create(flow as unknown as ConntrackEntry);
  const bytes = batch.bytes.slice(0, batch.length);
  const header = new DataView(bytes.buffer);
  if (kind !== 'born') header.setUint16(flagsAt, 0, true);
  if (kind === 'ended') bytes[typeAt] = messageDelete;
  const port = [markedPort >>> 8, markedPort & 0xff];
  return { bytes, addresses: placesOf(bytes, markedAddress), ports: placesOf(bytes, port) };
}

function fillConnection(flow: FlowRecord): void {
  flow.family = AF_INET;
  flow.protocol = Protocol.tcp;
  flow.originalSource.set(markedAddress);
  flow.originalDestination.set([192, 0, 2, 9]);
  flow.originalL4 = ((markedPort << 16) | 443) >>> 0;
  flow.replySource.set(flow.originalDestination);
  flow.replyDestination.set(flow.originalSource);
  flow.replyL4 = ((443 << 16) | markedPort) >>> 0;
  flow.attributes =
    FlowAttribute.reply | FlowAttribute.status | FlowAttribute.timeout | FlowAttribute.tcp;
  flow.status = ConntrackStatus.seenReply | ConntrackStatus.assured | ConntrackStatus.confirmed;
  flow.timeoutSeconds = 432_000;
  flow.tcpState = TcpState.established;
  flow.tcpWindowScaleOriginal = 7;
  flow.tcpWindowScaleReply = 7;
  flow.tcpFlagsOriginal = sampleTcpFlags;
  flow.tcpFlagsReply = sampleTcpFlags;
}

/** Where these bytes stand. */
function placesOf(bytes: Uint8Array, wanted: readonly number[]): readonly number[] {
  const places: number[] = [];
  for (let at = 0; at + wanted.length <= bytes.length; at += 1) {
    if (wanted.every((byte, i) => bytes[at + i] === byte)) places.push(at);
  }
  if (places.length !== 2) throw new Error(`a message names its client ${places.length} times`);
  return places;
}
