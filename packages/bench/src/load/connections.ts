import { connect } from 'node:net';
import { LatencyHistogram, type LatencySummary } from './latency.ts';

/** Short TCP connections at an even rate. Each sends a byte, waits for the echo, and closes. */
export interface ConnectionLoad {
  /** They take turns. */
  readonly hosts: readonly string[];
  readonly port: number;
  readonly perSecond: number;
  readonly count: number;
  /** A connection without its echo by then has failed. */
  readonly limitMs: number;
}

export interface ConnectionsReport {
  /** A connection that does not get so far counts with the limit. */
  readonly connect: LatencySummary;
  readonly echo: LatencySummary;
  /** The echo came, but after TCP's shortest retransmission timeout. */
  readonly late: number;
  readonly failed: number;
}

const retransmissionMsMin = 200;

export async function runConnections(load: ConnectionLoad): Promise<ConnectionsReport> {
  const visits: Promise<Visit>[] = [];
  const startMs = performance.now();
  while (visits.length < load.count) {
    const due = Math.min(load.count, ((performance.now() - startMs) * load.perSecond) / 1000);
    while (visits.length < due)
      visits.push(visit(load.hosts[visits.length % load.hosts.length]!, load));
    await new Promise((resolve) => setTimeout(resolve, 1));
  }
  const all = await Promise.all(visits);
  const summary = (key: keyof Visit): LatencySummary => {
    const histogram = new LatencyHistogram();
    for (const it of all) histogram.add(it[key] ?? load.limitMs);
    return histogram.summary();
  };
  return {
    ...{ connect: summary('connectMs'), echo: summary('echoMs') },
    late: all.filter(({ echoMs = 0 }) => echoMs >= retransmissionMsMin).length,
    failed: all.filter(({ echoMs }) => echoMs === undefined).length,
  };
}

/** Both count from the call of connect. */
interface Visit {
  connectMs?: number;
  echoMs?: number;
}

function visit(host: string, { port, limitMs }: ConnectionLoad): Promise<Visit> {
  const times: Visit = {};
  const startMs = performance.now();
  const socket = connect({ host, port }, () => {
    times.connectMs = performance.now() - startMs;
    socket.write('?');
  });
  const timer = setTimeout(() => socket.destroy(), limitMs);
  socket.once('data', () => {
    times.echoMs = performance.now() - startMs;
    socket.end();
  });
  socket.on('error', () => socket.destroy());
  return new Promise((resolve) => {
    socket.on('close', () => {
      clearTimeout(timer);
      resolve(times);
    });
  });
}
