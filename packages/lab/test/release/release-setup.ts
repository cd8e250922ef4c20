import { type Cluster, olderTree, plan, waitFor } from '../../src/index.ts';
import { Machine } from '../setup/machine.ts';

const machinesOf = (cluster: Cluster) =>
  cluster.firewalls.map(({ index }) => new Machine(cluster, index));

/** The release writes its files in each run. They hold private keys, so they are not recorded. */
export async function setUpWith(commit: string, cluster: Cluster): Promise<Machine[]> {
  const tree = await olderTree(commit);
  const machines = machinesOf(cluster);
  for (const machine of machines) machine.tree = tree;
  const first = machines[0]!;
  const vips = ['--vip', plan.virtualLeft, '--vip', plan.virtualRight];
  await first.raftwall('init', '--name', 'edge', ...first.own, ...vips);
  await waitFor('fw1 has the VIPs', () => cluster.holder);
  for (const machine of machines.slice(1))
    await machine.raftwall('join', await first.token(), ...machine.own);
  await first.waitForVoters(machines.map(({ id }) => id));
  const { token } = JSON.parse(await first.raftwall('api-token', 'create', '--json'));
  first.write('etc/api-token', token, 0o600);
  for (const machine of machines.toReversed()) await machine.systemctl('stop', 'keepalived');
  await Promise.all(machines.map((machine) => machine.systemctl('stop', 'raftwalld')));
  return machinesOf(cluster);
}
