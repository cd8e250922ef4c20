import type { Benchmark, Options, Sample } from '../benchmark.ts';
import { commandGroups } from '../lab/command-groups.ts';
import { fill } from '../lab/flows.ts';
import { Lab } from '../lab/lab.ts';
import { Operator } from '../lab/operator.ts';

const tableFlows = 200_000;

export const commands: Benchmark = {
  name: 'commands',
  title: 'Commands and API routes',
  method: `Each command that works on a running pair is timed once on the active node, without flows and with ${tableFlows.toLocaleString('en')}.
So are the routes that monitors and the dashboard read, and the commands for a stopped member. Tokens need a cluster from \`init\`, and are left out. The slowest come first.`,
  rows: [],
  sides: ['raftwall'],
  cases: Object.keys(commandGroups),
  settings: ['flows'],
  runs: 1,
  flows: tableFlows,
  measure: (side, options) => {
    const cluster = { firewalls: 2, sections: { rules: { managed: true } } };
    return Lab.use(side, { ...options, cluster }, (lab) => measure(lab, options));
  },
};

async function measure(lab: Lab, { cases, flows = tableFlows }: Options): Promise<Sample> {
  const timeAll = async (): Promise<Operator> => {
    const operator = new Operator(lab.active);
    for (const name of cases) await lab.observe(name, () => commandGroups[name]!(operator, lab));
    return operator;
  };
  const empty = await timeAll();
  await lab.active.raftwall.command(['flows', 'limit', String(2 * flows)]);
  await fill(lab, flows);
  const full = await timeAll();
  console.log(`\n${commands.method}\n\n| | no flows, ms | ${flows} flows, ms |\n|---|---:|---:|`);
  for (const [title] of [...full.results].sort(([, left], [, right]) => right.ms - left.ms))
    console.log(`| \`${title}\` | ${empty.cell(title)} | ${full.cell(title)} |`);
  return { emptySeconds: empty.totalMs / 1_000, fullSeconds: full.totalMs / 1_000 };
}
