import type { Benchmark, Side } from '../benchmark.ts';
import { type Results, summary, valuesOf } from './page.ts';

interface Headline {
  readonly name: string;
  readonly key: string;
  readonly title: string;
}

const headlines: readonly Headline[] = [
  {
    name: 'capacity',
    key: 'short',
    title: 'Capacity with a third of a core: connections of 80 ms, a second',
  },
  {
    name: 'capacity',
    key: 'long',
    title: 'Capacity with a third of a core: connections of 1 to 10 s, a second',
  },
  {
    name: 'recovery',
    key: 'all',
    title: 'Time until 200,000 sessions pass again after a crash, ms',
  },
  {
    name: 'capacity',
    key: 'p99',
    title: 'Replication delay with a third of a core at 1,000 flows/s, p99, ms',
  },
  { name: 'pause', key: 'pause', title: 'Pause with fast failover, ms' },
  { name: 'delay', key: 'warmP50', title: 'Replication delay at 5,000 flows/s, ms' },
  {
    name: 'forwarding',
    key: 'longest@200000',
    title: 'Forwarded packets beside 200,000 flows: longest round trip, ms',
  },
  {
    name: 'forwarding',
    key: 'throughput',
    title: "Forwarded packets on the daemons' core: throughput, Gbit/s",
  },
  { name: 'packets', key: 'active@500', title: 'CPU at 500 flows/s: active, µs per flow' },
  { name: 'packets', key: 'standby@500', title: 'CPU at 500 flows/s: standby, µs per flow' },
  { name: 'packets', key: 'active@5000', title: 'CPU at 5,000 flows/s: active, µs per flow' },
  { name: 'packets', key: 'standby@5000', title: 'CPU at 5,000 flows/s: standby, µs per flow' },
  { name: 'rate', key: 'warm', title: 'Highest rate, flows/s' },
  { name: 'idle', key: 'totalActive', title: 'CPU at rest, mean % of a core' },
  { name: 'idle', key: 'activeMiB', title: 'Memory at rest, MiB' },
  { name: 'large', key: 'activeMiB', title: 'Memory with a million flows, MiB' },
];

const sides: readonly Side[] = ['raftwall', 'conntrackd', 'cache'];
const header =
  '| median | raftwall | conntrackd, direct | conntrackd, default |\n|---|---:|---:|---:|\n';
const block = /(?<=<!-- figures -->\n).*?(?=<!-- \/figures -->)/s;

/**
 * The project's README, with its table of figures written from the results. A row needs a figure of raftwall.
 *
 * @throws {Error} If the README lacks the table's markers.
 */
export function withHeadlines(
  readme: string,
  benchmarks: readonly Benchmark[],
  results: Results,
): string {
  if (!block.test(readme))
    throw new Error('README.md lacks the lines <!-- figures --> and <!-- /figures -->.');
  const rows = headlines.map(({ name, key, title }) => {
    const benchmark = benchmarks.find((it) => it.name === name)!;
    const row = benchmark.rows.find((it) => it.key === key)!;
    const link = `docs/benchmarks/README.md#${benchmark.title.toLowerCase().replaceAll(' ', '-')}`;
    const cells = sides.map((side) => summary(row, valuesOf(row, results[name]?.samples[side])));
    if (cells[0] === '') return '';
    return `| [${title}](${link}) | ${cells.map((it) => it || 'not measured').join(' | ')} |\n`;
  });
  return readme.replace(block, () => header + rows.join(''));
}
