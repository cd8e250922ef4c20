import { createInterface } from 'node:readline';
import { EchoSessions } from './echo-sessions.ts';
import { Openings } from './openings.ts';
import type { TrafficAnswer, TrafficCommand } from './protocol.ts';
import { Visits } from './visits.ts';

/** A process of host A: takes commands from its standard input, answers on its standard output. */
let sessions: EchoSessions | null = null;
let visits: Visits | null = null;
let openings: Openings | null = null;

async function obey(command: TrafficCommand): Promise<TrafficAnswer> {
  if (command.verb === 'open') {
    sessions = await EchoSessions.open(command);
    return { verb: 'open' };
  }
  if (command.verb === 'visit') {
    visits = new Visits(command, command.perSecond);
    return { verb: 'visit' };
  }
  if (command.verb === 'leave') {
    if (visits === null) throw new Error('"leave" before "visit"');
    return { verb: 'leave', visits: await visits.end() };
  }
  if (command.verb === 'open-idle') {
    openings = new Openings(command, command.perSecond, command.count);
    return { verb: 'open-idle' };
  }
  if (command.verb === 'stop-opening') openings?.stop();
  if (command.verb === 'probe') {
    if (openings === null) throw new Error('"probe" before "open-idle"');
    return { verb: 'probe', openings: await openings.probe(command.silenceMs) };
  }
  if (sessions === null) throw new Error(`"${command.verb}" before "open"`);
  if (command.verb === 'mark') sessions.mark();
  if (command.verb === 'close') await sessions.close();
  if (command.verb === 'settle') await sessions.settle(command.timeoutMs);
  if (command.verb === 'settle' || command.verb === 'report') {
    return { verb: command.verb, report: sessions.report() };
  }
  return { verb: command.verb };
}

const input = createInterface({ input: process.stdin });
for await (const line of input) {
  const answer = await obey(JSON.parse(line) as TrafficCommand).catch(
    (error: unknown): TrafficAnswer => ({ verb: 'error', message: String(error) }),
  );
  process.stdout.write(`${JSON.stringify(answer)}\n`);
}
process.exit(0);
