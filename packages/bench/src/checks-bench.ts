import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { buildOlderTree, Cluster, seedFlows } from '@raftwall/lab';
import { cpuUsWithChildren } from './load/process-cpu.ts';
import { parseRuns } from './load/runs.ts';
import { type FigureRow, reportFigures } from './report/figures.ts';
import { machineFacts } from './report/machine.ts';

/** The last commit without the proof, the comparison of the members and the host checks. */
const baseline = '5a2dd498';
/** At first V8 still compiles, which costs more than the checks. */
const restSeconds = 210;
/** A multiple of the intervals of resyncs and digests, so that each run has equally many. */
const seconds = 60;

/** The CPU that the continuous checks add at rest. */
export async function benchChecks(args: readonly string[]): Promise<void> {
  const runs = parseRuns('checks', args);
  const machine = machineFacts(tmpdir());
  const tree = mkdtempSync(join(tmpdir(), 'raftwall-baseline-'));
  const clusters: Cluster[] = [];
  try {
    await buildOlderTree(baseline, tree);
    for (const [program, rules] of [
      [tree, ''],
      [null, ''],
      [null, largeRuleset()],
    ] as const) {
      clusters.push(await Cluster.create({ tls: true }));
      await start(clusters.at(-1)!, program, rules);
    }
    await delay(restSeconds * 1000);
    const measured: number[][][] = [];
    for (let run = 0; run < runs; run += 1) measured.push(await percents(clusters));
    for (const cluster of clusters.slice(1)) await requireGreen(cluster);
    const notes = [
      `Three clusters with TLS and 1,000 idle flows run at the same time. One is commit ${baseline}, which lacks the checks, and its CPU is subtracted.`,
      `Each run is ${seconds} s of user and system time of raftwalld and the programs that it starts. The first begins ${restSeconds} s after startup.`,
    ];
    const title = 'CPU of the continuous checks';
    reportFigures({ name: 'checks', title, machine, rows: rowsOf(measured), notes });
  } finally {
    for (const cluster of clusters) cluster.remove();
    rmSync(tree, { recursive: true });
  }
}

function largeRuleset(): string {
  const address = (at: number): string => `10.${100 + (at >> 16)}.${(at >> 8) & 255}.${at & 255}`;
  const elements = Array.from({ length: 100_000 }, (_, at) => address(at));
  const rules = elements.slice(0, 10_000).map((it) => `ip daddr ${it} tcp dport 25 counter drop`);
  return `table inet large {
    set banned { type ipv4_addr; elements = { ${elements} }; }
    chain forward { type filter hook forward priority 10; ip saddr @banned drop\n${rules.join('\n')}\n}
  }\n`;
}

async function start(cluster: Cluster, program: string | null, rules: string): Promise<void> {
  for (const { raftwall, namespace } of cluster.firewalls) {
    raftwall.install(program);
    const file = join(cluster.directory, 'rules.nft');
    writeFileSync(file, rules);
    await namespace.exec('nft', ['-f', file]);
  }
  await cluster.start();
  await seedFlows(cluster.holder!.namespace, { count: 1_000, directory: cluster.directory });
}

/** By cluster and firewall. */
async function percents(clusters: readonly Cluster[]): Promise<number[][]> {
  const usedUs = (): number[][] =>
    clusters.map(({ firewalls }) =>
      firewalls.map(({ raftwall }) => cpuUsWithChildren(raftwall.pid)),
    );
  const before = usedUs();
  await delay(seconds * 1000);
  return usedUs().map((all, cluster) =>
    all.map((us, at) => (us - before[cluster]![at]!) / seconds / 10_000),
  );
}

async function requireGreen({ holder }: Cluster): Promise<void> {
  const { health } = JSON.parse(await holder!.raftwall.read('/v1/status'));
  if (!health.sessionsSafe) throw new Error(`The checks do not pass: ${JSON.stringify(health)}`);
}

function rowsOf(measured: readonly number[][][]): FigureRow[] {
  const unit = '% of a core';
  const rulesets = ['6 rules', '10,000 rules and a set of 100,000'];
  return Object.entries({ 'active node': [0], standby: [1, 2] }).flatMap(([role, firewalls]) => {
    const values = (of: (run: number[][], at: number) => number): number[] =>
      measured.flatMap((run) => firewalls.map((at) => of(run, at)));
    return [
      { what: `${role}, without the checks`, unit, values: values((run, at) => run[0]![at]!) },
      ...rulesets.map((ruleset, index) => ({
        ...{ what: `${role}, added with ${ruleset}`, unit, max: 0.3 },
        values: values((run, at) => run[index + 1]![at]! - run[0]![at]!),
      })),
    ];
  });
}
