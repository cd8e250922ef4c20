import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Lab } from './lab.ts';
import type { Operator } from './operator.ts';

/** `delete` empties the table, so it is the last. */
export const commandGroups: Readonly<
  Record<string, (operator: Operator, lab: Lab) => Promise<void>>
> = {
  read,
  list,
  compare,
  change,
  mark,
  offline,
  move,
  sets,
  delete: deleteFlows,
};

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

/** All firewalls have three sets of 50,000 elements, which are then replicated. */
async function sets(operator: Operator, { cluster, active }: Lab): Promise<void> {
  const addresses = Array.from({ length: 50_000 }, (_, at) => `100.64.${at >> 8}.${at & 0xff}`);
  const ranges = addresses.map((it) => `${it.replace('100.64', '11')}.0/25`);
  const table = `table inet large {
    set hosts { type ipv4_addr; elements = { ${addresses.join()} }; }
    set ranges { type ipv4_addr; flags interval; elements = { ${ranges.join()} }; }
  }`;
  const ipset = ['create large hash:ip', ...addresses.map((it) => `add large ${it}`), ''];
  const [rules, settings] = [
    join(cluster.directory, 'sets.nft'),
    join(cluster.directory, 'sets.yaml'),
  ];
  writeFileSync(rules, `${table}\n`);
  for (const { namespace } of cluster.firewalls) {
    await namespace.exec('nft', ['-f', rules]);
    await namespace.exec('ipset', ['-exist', 'restore'], { input: ipset.join('\n') });
  }
  writeFileSync(
    settings,
    'sets: [{ nft: inet large hosts }, { nft: inet large ranges }, { ipset: large }]\n',
  );
  await operator.run(`config apply --yes ${settings}`, 'verify --json');
  await active.raftwall.command(['config', 'rollback', '--yes']);
}

async function deleteFlows(operator: Operator): Promise<void> {
  await operator.run('flows delete --sport 20000', 'flows delete --dport 10000', '-F --yes');
}
