import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Benchmark, Sample } from '../benchmark.ts';
import { Lab } from '../lab/lab.ts';

const ruleCount = 10_000;
const settleMs = 6_000;

export const rules: Benchmark = {
  name: 'rules',
  title: 'A change of the ruleset',
  method: `A pair replaces a table of ${ruleCount} rules. Both firewalls share this machine's cores, and forward no traffic, so no session is sampled.
The table has an input chain, so the command waits for a VRRP advert.
The target for \`raftwall rules apply --yes\` is three times the time of \`nft -f\` on one machine, plus a second.`,
  rows: [
    { key: 'nft', title: 'nft -f, ms' },
    { key: 'apply', title: 'rules apply, ms' },
    { key: 'share', title: 'share of the target, %' },
  ],
  sides: ['raftwall'],
  settings: [],
  measure: (side, options) => {
    const cluster = { firewalls: 2, sections: { rules: { managed: true } } };
    return Lab.use(side, { ...options, cluster }, (lab) => changes(lab, options.runs));
  },
};

async function changes({ cluster, active }: Lab, runs: number): Promise<Sample[]> {
  const alone = await cluster.addMachine('alone');
  const file = join(cluster.directory, 'rules.nft');
  const samples: Sample[] = [];
  for (let run = 0; run <= runs; run += 1) {
    writeFileSync(file, rulesetOf(run));
    const nft = await timeOf(() => alone.exec('nft', ['-f', file]));
    const apply = await timeOf(() => active.raftwall.command(['rules', 'apply', file, '--yes']));
    samples.push({ nft, apply, share: (100 * apply) / (3 * nft + 1_000) });
    // The firewalls list and compare the new rules, which would slow the next `nft -f` down.
    await sleep(settleMs);
  }
  // The first run has no table to replace.
  return samples.slice(1);
}

function rulesetOf(version: number): string {
  const lines = Array.from(
    { length: ruleCount },
    (_, at) => `ip saddr 10.${version % 256}.${at >> 8}.${at & 255} tcp dport ${at + 1} accept`,
  );
  return `table inet big\ndelete table inet big\ntable inet big {
chain forward {\ntype filter hook forward priority 10;\n${lines.join('\n')}\n}
chain input {\ntype filter hook input priority 10;\ntcp dport 23 drop\n}\n}\n`;
}

async function timeOf(work: () => Promise<unknown>): Promise<number> {
  const startMs = performance.now();
  await work();
  return performance.now() - startMs;
}
