import type { DrillMove, DrillReport, DrillRequest } from '@raftwall/admin-api/client';
import type { Run } from '../context.ts';
import { EXIT } from '../exit-codes.ts';
import { jsonText, table } from '../output/table.ts';
import { warnOfDifferences } from './differences.ts';
import { waitSecondsOf } from './move-wait.ts';

/** `drill [NODE]`: 1 if sessions did not go on through the target, or the traffic is not where it should be. */
export function drill(request: DrillRequest, wait?: string): Run {
  return async ({ client, terminal, json }) => {
    const waitSeconds = waitSecondsOf(wait);
    const report = await client.drill({ ...request, waitMs: waitSeconds && 1_000 * waitSeconds });
    await warnOfDifferences({ client, terminal });
    await terminal.out(json ? jsonText(report) : drillText(report));
    if (report.traffic?.result === 'failed') return EXIT.refused;
    return report.returned === request.returns ? EXIT.done : EXIT.refused;
  };
}

function drillText({
  group,
  virtualAddress,
  moves,
  returned,
  remark,
  traffic,
}: DrillReport): string {
  const heading = ['MOVE', 'DETECTION', 'TAKEOVER', 'FIRST PACKET', 'INTERRUPTION'];
  const where = virtualAddress === null ? '' : `, synthetic flow to ${virtualAddress}`;
  const end = returned
    ? 'the traffic is back on the original node'
    : `the traffic stays on ${moves.at(-1)?.to}`;
  return [
    `traffic group ${group}${where}; times from the start of each move\n`,
    table(heading, moves.map(rowOf)),
    ...(remark === null ? [] : [`note: ${remark}\n`]),
    `${end}\n`,
    traffic === undefined ? '' : trafficText(traffic),
  ].join('');
}

function trafficText({ result, message, interfaces }: NonNullable<DrillReport['traffic']>): string {
  const heading = ['INTERFACE', 'FAMILY', 'SESSIONS', 'CONTINUED', 'RESULT'];
  const rows = interfaces.map((it) =>
    [it.name, it.family, it.sessions, it.continued, it.result].map(String),
  );
  return `\n${rows.length === 0 ? '' : table(heading, rows)}${result}: ${message}\n`;
}

function rowOf(move: DrillMove): string[] {
  const { from, to, detectionMs, takeoverMs, firstPacketMs, interruptionMs } = move;
  const times = [detectionMs, takeoverMs, firstPacketMs, interruptionMs];
  return [`${from} to ${to}`, ...times.map((ms) => (ms === null ? '-' : `${ms} ms`))];
}
