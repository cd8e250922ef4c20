import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { Arrival } from './arrival.ts';
import type { ArrivalsOptions } from './arrivals.ts';

/** A process that opens connections until it reads a time limit from its standard input. Then it probes them and prints their outcomes. */
const CONNECTIONS_MAX = 10_000;

const { targets, perSecond } = JSON.parse(process.argv[2]!) as Required<ArrivalsOptions>;
const arrivals: Arrival[] = [];

function open(): void {
  if (arrivals.length === CONNECTIONS_MAX) return;
  arrivals.push(new Arrival(targets[arrivals.length % targets.length]!));
}

async function printOutcomes(probed: readonly Arrival[], timeoutMs: number): Promise<void> {
  const deadlineMs = performance.now() + timeoutMs;
  for (const arrival of probed) arrival.probe();
  while (probed.some((it) => !it.isDecided) && performance.now() < deadlineMs) await sleep(20);
  process.stdout.write(`${JSON.stringify(probed.map((arrival) => arrival.outcome()))}\n`);
}

process.stdin.on('end', () => process.exit(0));
const timer = setInterval(open, 1000 / perSecond);
targets.forEach(open);
await printOutcomes([...arrivals], 10_000);
const [timeoutMs] = (await once(process.stdin.setEncoding('latin1'), 'data')) as [string];
clearInterval(timer);
targets.forEach(open);
await printOutcomes(arrivals, Number(timeoutMs));
