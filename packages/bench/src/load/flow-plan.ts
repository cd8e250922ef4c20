import {
  ConntrackAttribute,
  type ConntrackEntry,
  ConntrackStatus,
  Protocol,
} from '@raftwall/netlink';
import { TcpState } from '@raftwall/netlink/constants';

/** One event in the life of a flow of the load. */
export interface Step {
  /** Age of the flow. */
  readonly afterMs: number;
  readonly kind: 'create' | 'update' | 'delete';
  /** Bits of `ConntrackStatus` from this step on. */
  readonly status: number;
  /** enum tcp_conntrack; 0 for UDP. */
  readonly tcpState: number;
}

/** How long a flow is open: long enough that it must be brought to the standbys, whatever is gathered in between. */
export const openMs = 1000;
/** Time between the packets of a handshake. */
const roundTripMs = 20;
const closedMs = 500;

const { seenReply, assured, confirmed } = ConntrackStatus;
const { synSent, synReceived, established, finWait, lastAck, timeWait } = TcpState;

/** A query with its answer. */
const udpSteps: readonly Step[] = [
  { afterMs: 0, kind: 'create', status: confirmed, tcpState: 0 },
  { afterMs: roundTripMs, kind: 'update', status: confirmed | seenReply, tcpState: 0 },
  { afterMs: openMs, kind: 'delete', status: 0, tcpState: 0 },
];

const answered = confirmed | seenReply;
const open = answered | assured;

/** The events that the kernel reports for a connection. */
const tcpSteps: readonly Step[] = [
  { afterMs: 0, kind: 'create', status: confirmed, tcpState: synSent },
  { afterMs: roundTripMs, kind: 'update', status: answered, tcpState: synReceived },
  { afterMs: 2 * roundTripMs, kind: 'update', status: open, tcpState: established },
  { afterMs: openMs, kind: 'update', status: open, tcpState: finWait },
  { afterMs: openMs + roundTripMs, kind: 'update', status: open, tcpState: lastAck },
  { afterMs: openMs + 2 * roundTripMs, kind: 'update', status: open, tcpState: timeWait },
  { afterMs: openMs + closedMs, kind: 'delete', status: 0, tcpState: 0 },
];

/** Steps of the flow with this number: even ones are TCP, odd ones UDP. */
export function stepsOf(parity: number): readonly Step[] {
  return parity === 0 ? tcpSteps : udpSteps;
}

const portsPerSource = 32_768;
const portMin = 20_000;
/** One destination port for each source keeps the translated tuples apart. */
const serviceMin = 10_000;
/** 10.50.0.0/16 holds the sources. */
const network = [10, 50] as const;
const translated = [192, 168, 1, 100] as const;
/** A day: no benchmark sees a flow end by its age. */
const timeoutSeconds = 86_400;

/** Scattered over 198.18.0.0/15 (RFC 2544). With one server, the log would compress far better than on a real site. */
function serverOf(number: number): readonly number[] {
  const host = Math.imul(number, 0x9e3779b1) >>> 15;
  return [198, 18 + (host >>> 16), (host >>> 8) & 0xff, host & 0xff];
}

/** Fills in tuples and life of a flow, every second pair of flows translated to the virtual address. */
export function fillFlow(number: number, into: ConntrackEntry): void {
  const block = Math.floor(number / portsPerSource);
  const port = portMin + (number % portsPerSource);
  const service = serviceMin + block;
  const server = serverOf(number);
  into.protocol = number % 2 === 0 ? Protocol.tcp : Protocol.udp;
  into.originalSource.set([...network, block >>> 8, block & 0xff]);
  into.originalDestination.set(server);
  into.originalL4 = ((port << 16) | service) >>> 0;
  into.replySource.set(server);
  into.replyDestination.set((number & 2) === 0 ? into.originalSource.subarray(0, 4) : translated);
  into.replyL4 = ((service << 16) | port) >>> 0;
  into.timeoutSeconds = timeoutSeconds;
  into.attributes =
    ConntrackAttribute.reply | ConntrackAttribute.status | ConntrackAttribute.timeout;
  if (into.protocol === Protocol.tcp) into.attributes |= ConntrackAttribute.tcp;
}

/** The number of the flow with this original tuple; -1 if it is none of the load's. */
export function flowNumber(source: ArrayLike<number>, sourcePort: number): number {
  if (source[0] !== network[0] || source[1] !== network[1]) return -1;
  return ((source[2]! << 8) | source[3]!) * portsPerSource + sourcePort - portMin;
}
