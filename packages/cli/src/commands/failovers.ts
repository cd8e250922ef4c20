import type { Failover } from '@raftwall/admin-api/client';
import type { Run } from '../context.ts';
import { EXIT } from '../exit-codes.ts';
import { jsonText, table } from '../output/table.ts';

/** `failovers`: each change of the active node, newest last. */
export const failovers: Run = async ({ client, terminal, json }) => {
  const list = await client.failovers();
  await terminal.out(json ? jsonText(list) : failoversText(list));
  return EXIT.done;
};

function failoversText(list: readonly Failover[]): string {
  if (list.length === 0) return 'No node has been active yet.\n';
  const rows = list.map(({ atMs, group, from, to, durationMs, description }) => [
    atMs === null ? '-' : new Date(atMs).toISOString(),
    ...[group, from ?? '-', to],
    durationMs === null ? '-' : `${durationMs} ms`,
    description,
  ]);
  return table(['TIME', 'GROUP', 'FROM', 'TO', 'DURATION', 'CAUSE'], rows);
}
