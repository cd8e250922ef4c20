import { networkInterfaces } from 'node:os';
import type { NodeStatus } from '@raftwall/admin-api/client';
import type { CommandContext, Run } from '../context.ts';
import { EXIT } from '../exit-codes.ts';
import { CONNTRACKD_TOPICS, type StatisticsSource } from '../output/conntrackd-statistics.ts';
import { type Statistics, statisticsText } from '../output/statistics.ts';
import { jsonText } from '../output/table.ts';

/** `-s TOPIC`: conntrackd's sections, then raftwall's own. */
export function showStatistics(topic: Statistics): Run {
  return async (context) => {
    const status = await context.client.status();
    const text = context.json
      ? jsonText(status)
      : (await CONNTRACKD_TOPICS[topic](await sourceOf(context, status, topic))) +
        statisticsText(status, topic);
    await context.terminal.out(text);
    return EXIT.done;
  };
}

async function sourceOf(
  context: CommandContext,
  status: NodeStatus,
  topic: Statistics,
): Promise<StatisticsSource> {
  const { client, isOnThisMachine } = context;
  // Notify scripts take a failed -s for a dead daemon, so a refused request only makes its values unknown.
  const hasCounters = !/queue|process|cache/.test(topic);
  const metrics = hasCounters ? await client.metrics().catch(() => '') : '';
  const config = topic === 'runtime' ? await client.config().catch(() => null) : null;
  const kernel = config?.['kernel'] as { eventBufferBytes?: number } | undefined;
  return {
    status,
    metric: (name) => sumOf(metrics, name),
    ownEntries: (table) => ownEntries(context, status, table),
    device: (isOnThisMachine ? deviceOf(status) : null) ?? 'unknown',
    eventBufferBytes: kernel?.eventBufferBytes ?? null,
    nowSeconds: Date.now() / 1000,
  };
}

/** A labelled counter has no sample until it is first counted. */
function sumOf(metrics: string, name: string): number | null {
  if (!metrics.includes(`# TYPE ${name.replace(/\{.*/, '')}`)) return null;
  const samples = metrics.split('\n').filter((line) => line.startsWith(name));
  return samples.reduce((sum, line) => sum + Number(line.slice(line.lastIndexOf(' '))), 0);
}

/** Entries are listed and counted only while some traffic groups are active here and others elsewhere. */
async function ownEntries(
  { client }: CommandContext,
  { node, groups, flows, expectations }: NodeStatus,
  table: 'ct' | 'expect',
): Promise<number> {
  const own = groups.filter(({ active }) => active === node);
  if (own.length === 0) return 0;
  if (own.length === groups.length) return table === 'ct' ? flows : expectations;
  if (table === 'expect') {
    const all = await client.expectations({ consistency: 'local' });
    return all.filter((it) => it.node === node).length;
  }
  let count = 0;
  for await (const _ of client.flows({ origin: 'local', consistency: 'local' })) count += 1;
  return count;
}

function deviceOf({ members, node }: NodeStatus): string | null {
  const address = members.find(({ id }) => id === node)?.address ?? '';
  const host = address.replace(/^\[|(%.*)?\]?:\d+$/g, '');
  const found = Object.entries(networkInterfaces()).find(([, all]) =>
    all?.some((it) => it.address === host),
  );
  return found?.[0] ?? null;
}
