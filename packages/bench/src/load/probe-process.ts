import { setPriority } from 'node:os';
import {
  ConntrackCursor,
  ConntrackEntry,
  ConntrackStatus,
  CtGroup,
  eventFilter,
  NETLINK_NETFILTER,
  NetlinkSocket,
  SingleDatagram,
} from '@raftwall/netlink';
import { TcpState } from '@raftwall/netlink/constants';
import { fillFlow } from './flow-plan.ts';
import { KernelWriter } from './kernel-writer.ts';
import { LatencyHistogram } from './latency.ts';
import type { ProbeAnswer, ProbeRequest } from './traffic-messages.ts';

/**
 * Process of its own that measures how long a flow takes from one kernel into another: it makes a flow in the first one and
 * sleeps in the second one's event socket. Arguments: paths of both network namespaces.
 */
const pauseMs = 5;
const probeTimeoutMs = 1000;
const [activePath, standbyPath] = process.argv.slice(2) as [string, string];
/** The load's own sources: they never reach the socket. */
const load = { bytes: Uint8Array.of(10, 50, 0, 0), bits: 16 };

const events = new NetlinkSocket({
  protocol: NETLINK_NETFILTER,
  namespace: standbyPath,
  receiveTimeoutMs: probeTimeoutMs,
  receiveBufferBytes: 1 << 20,
  groups: [CtGroup.new],
  filter: eventFilter({ ignorePortIds: [], protocols: [], ignorePrefixes: [load], zones: [] }),
});
const writer = new KernelWriter(activePath);
const entry = new ConntrackEntry();
const bytes = new Uint8Array(new ArrayBuffer(4096));
const datagram = new SingleDatagram();
const cursor = new ConntrackCursor(datagram);
/** An earlier probe may have left a flow, if a failover has lost its delete. */
let next = (process.pid % 1_000) * 10_000;

/** 10.51.0.0/16, beside the load. */
function fillProbe(number: number): void {
  fillFlow(number, entry);
  entry.originalSource[1] = 51;
  entry.replyDestination.set(entry.originalSource);
  entry.status = ConntrackStatus.confirmed | ConntrackStatus.seenReply | ConntrackStatus.assured;
  entry.tcpState = TcpState.established;
}

/** Milliseconds until the flow is in the other kernel; the timeout at most. */
function probe(): number {
  const number = next;
  next += 1;
  fillProbe(number);
  const startMs = performance.now();
  writer.create(entry);
  writer.flush();
  const arrivedMs = awaitFlow(entry.originalL4, startMs + probeTimeoutMs);
  fillProbe(number);
  writer.delete(entry);
  writer.flush();
  return arrivedMs === null ? probeTimeoutMs : arrivedMs - startMs;
}

function awaitFlow(originalL4: number, untilMs: number): number | null {
  while (performance.now() < untilMs) {
    const length = events.receive(bytes);
    const nowMs = performance.now();
    datagram.of(bytes, length);
    while (cursor.next()) if (cursor.entry.originalL4 === originalL4) return nowMs;
  }
  return null;
}

async function run(durationMs: number): Promise<ProbeAnswer> {
  const latency = new LatencyHistogram();
  const untilMs = performance.now() + durationMs;
  while (performance.now() < untilMs) {
    const delayMs = probe();
    latency.add(delayMs);
    // A slow probe has kept others from starting, which would have waited for the same backlog.
    for (let leftMs = delayMs - pauseMs; leftMs >= pauseMs; leftMs -= pauseMs) latency.add(leftMs);
    // Of varying length, so that it does not fall into step with anybody's timer.
    await new Promise((resolve) => setTimeout(resolve, pauseMs * (0.5 + Math.random())));
  }
  return { kind: 'probe', latency: latency.summary() };
}

// Below the daemons' priority, the probe would measure its own wait for a core.
setPriority(-20);
process.on('message', ({ durationMs }: ProbeRequest) => {
  void run(durationMs)
    .catch((error): ProbeAnswer => ({ kind: 'failed', message: String(error) }))
    .then((answer) => process.send!(answer));
});
process.on('disconnect', () => process.exit());
