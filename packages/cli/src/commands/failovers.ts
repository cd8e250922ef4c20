import { type Failover, outageText } from '@raftwall/admin-api/client';
import type { Run } from '../context.ts';
import { EXIT } from '../exit-codes.ts';
import { printable } from '../output/printable.ts';
import { jsonText, table } from '../output/table.ts';
import { type PeriodOptions, periodOf } from '../times.ts';

/** `failovers`: each change of the active node, newest last. */
export function failovers(options: PeriodOptions): Run {
  const { sinceMs = 0 } = periodOf(options);
  return async ({ client, terminal, json }) => {
    const all = await client.failovers();
    // One without a time is listed unless a later one is too old.
    const lastOld = all.findLastIndex(({ atMs }) => atMs !== null && atMs < sinceMs);
    const list = all.filter(({ atMs }, at) => (atMs === null ? at > lastOld : atMs >= sinceMs));
    if (json) await terminal.out(jsonText(list));
    else if (all.length === 0) await terminal.out('No node has been active yet.\n');
    else await terminal.out(failoversText(list));
    return EXIT.done;
  };
}

function failoversText(list: readonly Failover[]): string {
  if (list.length === 0) return 'There was no failover in this period.\n';
  const rows = list.map(({ atMs, group, from, to, outageMs, description }) => [
    atMs === null ? '-' : new Date(atMs).toISOString(),
    ...[group, from ?? '-', to],
    outageMs ? outageText(outageMs) : '-',
    printable(description),
  ]);
  return table(['TIME', 'GROUP', 'FROM', 'TO', 'OUTAGE', 'CAUSE'], rows);
}
