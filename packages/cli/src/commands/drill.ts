import type { DrillMove, DrillReport, DrillRequest } from '@raftwall/admin-api/client';
import type { Run } from '../context.ts';
import { EXIT } from '../exit-codes.ts';
import { jsonText, table } from '../output/table.ts';
import { warnOfDifferences } from './differences.ts';

/** `drill [NODE]`: 0 when the traffic went where it was wanted, and back unless it was to stay. */
export function drill(request: DrillRequest): Run {
  return async ({ client, terminal, json }) => {
    await warnOfDifferences({ client, terminal });
    const report = await client.drill(request);
    await terminal.out(json ? jsonText(report) : drillText(report));
    return report.returned === request.returns ? EXIT.done : EXIT.refused;
  };
}

function drillText({ group, virtualAddress, moves, returned, remark }: DrillReport): string {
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
  ].join('');
}

function rowOf(move: DrillMove): string[] {
  const { from, to, detectionMs, takeoverMs, firstPacketMs, interruptionMs } = move;
  const times = [detectionMs, takeoverMs, firstPacketMs, interruptionMs];
  return [`${from} to ${to}`, ...times.map((ms) => (ms === null ? '-' : `${ms} ms`))];
}
