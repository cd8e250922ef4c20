import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Benchmark, Options, Sample } from '../benchmark.ts';
import { fill } from '../lab/flows.ts';
import { Lab } from '../lab/lab.ts';
import { Operator } from '../lab/operator.ts';

const tableFlows = 200_000;

/** `delete` empties the table, so it is the last. */
const parts: Readonly<Record<string, (operator: Operator, lab: Lab) => Promise<void>>> = {
  read,
  list,
  compare,
  change,
  mark,
  offline,
  move,
  delete: deleteFlows,
};

export const commands: Benchmark = {
  name: 'commands',
  title: 'Commands and API routes',
  method: `Each command that works on a running pair is timed once on the active node, without flows and with ${tableFlows.toLocaleString('en')}.
So are the routes that monitors and the dashboard read, and the commands for a stopped member. Tokens need a cluster from \`init\`, and are left out. The slowest come first.`,
  rows: [],
  sides: ['raftwall'],
  cases: Object.keys(parts),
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
    for (const name of cases) await lab.observe(name, () => parts[name]!(operator, lab));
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

async function read(operator: Operator, { active, cluster }: Lab): Promise<void> {
  const config = `--config ${join(active.directory, 'run/raftwall.yaml')}`;
  const keepalived = `--keepalived ${join(active.directory, 'run/keepalived.conf')}`;
  await operator.run('--help', 'version', 'completion bash', 'status', 'members', 'activations');
  await operator.run('events', 'failovers', 'expectations', 'config', 'config history', 'rules');
  await operator.run('-s', '-s cache', '-f', '-t');
  await operator.run('nat-rules eth0 192.0.2.1 --source 10.0.0.0/8');
  await operator.run(`keepalived-config ${config}`);
  await operator.run(`doctor ${config} ${keepalived}`);
  await operator.run(`bugreport ${cluster.directory}/${Date.now()}.tar.gz ${config} ${keepalived}`);
  await operator.get('/', '/healthz', '/readyz', '/metrics', '/openapi.json', '/v1/status');
  await operator.get('/v1/charts', '/v1/events/recent', '/v1/survey', '/v1/trial', '/v1/timeline');
}

async function list(operator: Operator): Promise<void> {
  await operator.run('flows', 'flows --json', '-i', '-i -x', '-e', 'flows --limit 10');
  await operator.run('flows --count', 'flows --count --dport 10000', 'flows --sport 20000');
  await operator.run('flows --nat-port 20002', 'explain', 'explain --sport 20000');
  await operator.get('/v1/flows', '/v1/flows/count');
}

async function compare(operator: Operator, { cluster }: Lab): Promise<void> {
  await operator.run('-R', 'verify', 'verify --repair', 'snapshot create');
  await operator.run(`snapshot save ${cluster.directory}/${Date.now()}.snapshot`);
}

async function change(operator: Operator, { cluster }: Lab): Promise<void> {
  const settings = join(cluster.directory, 'settings.yaml');
  writeFileSync(settings, 'replication: { rules: [{ match: { ports: [53] }, mode: none }] }\n');
  await operator.run(`config diff ${settings}`, `config apply ${settings} --yes`);
  await operator.run('config rollback --yes');

  const rules = join(cluster.directory, 'rules.nft');
  writeFileSync(rules, `table inet t${Date.now()} {}\n`);
  await operator.run(`rules apply ${rules}`, 'rules confirm');

  await operator.run('flows limit 9000000');
}

async function mark(operator: Operator): Promise<void> {
  await operator.run('flows mark 1 --sport 20000', 'flows mark 2 --all');
}

/** They work on a backup, in a directory without a daemon. */
async function offline(operator: Operator, { cluster, active }: Lab): Promise<void> {
  const directory = mkdtempSync(join(cluster.directory, 'offline-'));
  const [config, backup] = [join(directory, 'raftwall.yaml'), join(directory, 'backup')];
  await active.raftwall.command(['snapshot', 'save', backup]);
  const text = readFileSync(join(active.directory, 'run/raftwall.yaml'), 'utf8')
    .replaceAll(active.dataDirectory, join(directory, 'data'))
    .replaceAll(active.raftwall.socket, join(directory, 'socket'));
  writeFileSync(config, text);
  for (const command of [`snapshot restore ${backup}`, 'recover --yes'])
    await operator.run(`${command} --config ${config}`);
}

async function move(operator: Operator, { cluster, active, standbys }: Lab): Promise<void> {
  const [standby] = standbys;
  const moveBack = async (): Promise<void> => {
    await cluster.waitReady();
    if (cluster.holder !== active) await standby!.raftwall.command(['transfer', active.id]);
    await cluster.waitReady();
  };
  await operator.run(`transfer ${standby!.id}`);
  await moveBack();
  await operator.run('drain', 'undrain');
  await moveBack();
  await operator.run('drill');
}

async function deleteFlows(operator: Operator): Promise<void> {
  await operator.run('flows delete --sport 20000', 'flows delete --dport 10000', '-F --yes');
}
