/** Runs in a firewall's namespace, and writes both directions of each flow to its tun devices. Sockets would cost more than the daemons do. */
import { monotonicMs, sleepSync } from './clock.ts';
import { attach, setDown } from './devices.ts';
import { LongConnections } from './long-connections.ts';
import {
  arrivals,
  type BurstRequest,
  lateClose,
  type PacketAnswer,
  type PacketRequest,
  type RunRequest,
  type SentSession,
  type Step,
  type StepRequest,
  scripts,
  sides,
} from './packet-plan.ts';
import { packetWriter } from './packet-writer.ts';

/** Flows that have the same packets, in the order of their times. */
interface Series {
  readonly flows: readonly number[];
  readonly timesMs: readonly number[];
  readonly port: number;
  readonly steps: readonly Step[];
}

/** A burst arrives in batches, as from a network card that coalesces its interrupts. */
const burstTickMs = 1;
const send = packetWriter(
  { clients: attach(sides.clients.device), servers: attach(sides.servers.device) },
  process.argv[2]!,
);
const longConnections = new LongConnections();
let flows = 0;

function newSeries(kind: keyof typeof scripts, perSecond: number, seconds: number): Series {
  const timesMs = arrivals(perSecond, seconds);
  return { ...scripts[kind], timesMs, flows: timesMs.map(() => flows++) };
}

/**
 * Timers would gather the packets into ticks of a millisecond, which hides the cost of wake-ups.
 *
 * @returns how far the last packet was behind its schedule, in milliseconds
 */
function play(all: readonly Series[], emit: typeof send): number {
  const cursors = all.flatMap(({ flows, timesMs, port, steps }) =>
    steps.map((step) => ({ flows, timesMs, port, step, at: 0 })),
  );
  const dueMs = ({ timesMs, at, step }: (typeof cursors)[number]): number =>
    (timesMs[at] ?? Infinity) + step.atMs;
  for (let startMs = performance.now(), lateMs = 0; ; ) {
    const next = cursors.reduce((best, it) => (dueMs(it) < dueMs(best) ? it : best));
    const waitMs = startMs + dueMs(next) - performance.now();
    if (waitMs === Infinity) return lateMs;
    lateMs = Math.max(0, -waitMs);
    sleepSync(waitMs);
    emit(next.flows[next.at++]!, next.port, next.step);
  }
}

function run({ loads, seconds }: RunRequest): PacketAnswer {
  const before = flows;
  play(
    loads.map(({ kind, perSecond }) => newSeries(kind, perSecond, seconds)),
    send,
  );
  return { kind: 'run', flows: flows - before };
}

function timedStep(request: StepRequest): PacketAnswer {
  const { lifetime, connectionsPerSecond, sessionsPerSecond, seconds } = request;
  const { port: sessionPort, steps: handshake } = scripts.session;
  const [syn, synAck] = handshake;
  let place = flows;
  const opening = newSeries('short', connectionsPerSecond, seconds);
  const closing = lifetime === 'long' ? longConnections.advance(opening, 1_000 * seconds) : null;
  const connections =
    closing === null
      ? [opening]
      : [
          { ...opening, steps: handshake },
          { ...opening, ...closing, steps: lateClose },
        ];
  const sessions = new Map<number, SentSession>();
  const all = [...connections, newSeries('session', sessionsPerSecond, seconds)];
  const lateMs = play(all, (flow, port, step) => {
    if (step === syn) place += 1;
    if (port === sessionPort && step === syn)
      sessions.set(flow, { flow, place, synMs: monotonicMs(), synAckMs: 0 });
    if (port === sessionPort && step === synAck) sessions.get(flow)!.synAckMs = monotonicMs();
    send(flow, port, step);
  });
  return {
    kind: 'step',
    sessions: [...sessions.values()],
    opened: opening.flows.length,
    closed: (closing ?? opening).flows.length,
    lateMs,
  };
}

/** Ends on time, even if packets are overdue. */
function burst({ loads, seconds, memberDevice }: BurstRequest): PacketAnswer {
  const cursors = loads.flatMap(({ kind, perSecond }) => {
    const { port, steps } = scripts[kind];
    return steps.map((step) => ({ perSecond, port, step, sent: 0 }));
  });
  const startCpu = process.cpuUsage();
  const startMs = performance.now();
  const nowMs = (): number => performance.now() - startMs;
  let lateMsMax = 0;
  for (let dueMs = 0; nowMs() < 1_000 * seconds; dueMs += burstTickMs) {
    sleepSync(dueMs - nowMs());
    for (const cursor of cursors) {
      const last = ((dueMs - cursor.step.atMs) * cursor.perSecond) / 1_000;
      for (; cursor.sent <= last; cursor.sent += 1) send(cursor.sent, cursor.port, cursor.step);
    }
    lateMsMax = Math.max(lateMsMax, nowMs() - dueMs);
  }
  const elapsedMs = nowMs();
  setDown(memberDevice);
  const { user, system } = process.cpuUsage(startCpu);
  return { kind: 'burst', elapsedMs, lateMsMax, cpuUs: user + system };
}

process.on('message', (request: PacketRequest) => {
  if (request.kind === 'step') process.send!(timedStep(request));
  else process.send!(request.kind === 'run' ? run(request) : burst(request));
});
process.on('disconnect', () => process.exit());
