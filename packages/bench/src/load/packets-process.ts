/** Runs in a firewall's namespace, and writes both directions of each flow to its tun devices. Sockets would cost more than the daemons do. */
import { writeSync } from 'node:fs';
import { attach, setDown } from './devices.ts';
import {
  arrivals,
  type BurstRequest,
  clientHostOf,
  clientPortOf,
  type PacketAnswer,
  type PacketRequest,
  type RunRequest,
  type Step,
  scripts,
  sides,
} from './packet-plan.ts';

/** A burst arrives in batches, as from a network card that coalesces its interrupts. */
const burstTickMs = 1;
const natAddress = wordOf(process.argv[2]!);
const [clients, servers] = [sides.clients, sides.servers].map(({ device, prefix }) => ({
  fd: attach(device),
  network: wordOf(prefix),
}));
const packet = Buffer.alloc(40);
const sleeper = new Int32Array(new SharedArrayBuffer(4));
let flows = 0;

function wordOf(address: string): number {
  return Buffer.from(address.split(/[./]/).map(Number)).readUInt32BE();
}

/** No two flows have the same client port and server, so SNAT keeps the port. Only the IP header has a checksum. */
function send(flow: number, serverPort: number, step: Step): void {
  const { isReply, flags, sequence = 0, acknowledged = 0 } = step;
  const [client, clientPort] = [clients!.network + clientHostOf(flow), clientPortOf(flow)];
  const server = servers!.network + 1 + (flow % 4_093);
  packet.fill(0);
  packet.writeUInt32BE(0x45000000 + packet.length, 0);
  packet.set([64, flags === undefined ? 17 : 6], 8);
  packet.writeUInt32BE(isReply ? server : client, 12);
  packet.writeUInt32BE(isReply ? natAddress : server, 16);
  packet.writeUInt16BE(isReply ? serverPort : clientPort, 20);
  packet.writeUInt16BE(isReply ? clientPort : serverPort, 22);
  if (flags === undefined) packet.writeUInt16BE(packet.length - 20, 24);
  else {
    packet.writeUInt32BE(sequence, 24);
    packet.writeUInt32BE(acknowledged, 28);
    packet.set([0x50, flags, 0xff, 0xff], 32);
  }
  let sum = 0;
  for (let at = 0; at < 20; at += 2) sum += packet.readUInt16BE(at);
  packet.writeUInt16BE(0xffff - (sum % 0xffff), 10);
  writeSync((isReply ? servers : clients)!.fd, packet);
}

/** Timers would gather the packets into ticks of a millisecond, which hides the cost of wake-ups. */
function run({ loads, seconds }: RunRequest): PacketAnswer {
  const before = flows;
  const cursors = loads.flatMap(({ kind, perSecond }) => {
    const [timesMs, first, { port, steps }] = [arrivals(perSecond, seconds), flows, scripts[kind]];
    flows += timesMs.length;
    return steps.map((step) => ({ timesMs, first, port, step, at: 0 }));
  });
  const dueMs = ({ timesMs, at, step }: (typeof cursors)[number]): number =>
    (timesMs[at] ?? Infinity) + step.atMs;
  for (const startMs = performance.now(); ; ) {
    const next = cursors.reduce((best, it) => (dueMs(it) < dueMs(best) ? it : best));
    const waitMs = startMs + dueMs(next) - performance.now();
    if (waitMs === Infinity) return { kind: 'run', flows: flows - before };
    if (waitMs > 0) Atomics.wait(sleeper, 0, 0, waitMs);
    send(next.first + next.at++, next.port, next.step);
  }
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
    const waitMs = dueMs - nowMs();
    if (waitMs > 0) Atomics.wait(sleeper, 0, 0, waitMs);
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
  process.send!(request.kind === 'run' ? run(request) : burst(request));
});
process.on('disconnect', () => process.exit());
