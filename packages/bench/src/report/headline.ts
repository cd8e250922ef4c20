import type { Benchmark, Side } from '../benchmark.ts';
import { figure, type Results } from './page.ts';
import { median } from './statistics.ts';

interface Headline {
  readonly name: string;
  readonly key: string;
  readonly title: string;
}

const headlines: readonly Headline[] = [
  { name: 'pause', key: 'pause', title: 'Pause with fast failover, ms' },
  { name: 'delay', key: 'warmP50', title: 'Replication delay at 5,000 flows/s, ms' },
  { name: 'packets', key: 'active@5000', title: "Active node's CPU at that rate, µs per flow" },
  { name: 'wrk', key: 'perSecond', title: 'Short HTTP connections a second' },
  { name: 'large', key: 'activeMiB', title: 'Memory with a million flows, MiB' },
];

const block = /(?<=<!-- figures -->\n).*?(?=<!-- \/figures -->)/s;

/**
 * The project's README, with its table of figures written from the results.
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
    const heading = benchmarks.find((it) => it.name === name)!.title;
    const link = `docs/benchmarks/README.md#${heading.toLowerCase().replaceAll(' ', '-')}`;
    const cell = (side: Side): string => {
      const values = (results[name]?.samples[side] ?? []).flatMap((it) => it[key] ?? []);
      return values.length === 0 ? 'not measured' : figure(median(values));
    };
    return `| [${title}](${link}) | ${cell('raftwall')} | ${cell('conntrackd')} |\n`;
  });
  return readme.replace(
    block,
    () => `| median | raftwall | conntrackd |\n|---|---:|---:|\n${rows.join('')}`,
  );
}
