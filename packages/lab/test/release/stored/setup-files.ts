import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { type Cluster, plan, waitFor } from '../../../src/index.ts';
import { Machine } from '../../setup/machine.ts';
import { withMachines } from '../../support/with-cluster.ts';

const SETUP_ARCHIVE = 'setup.tar.gz';
/** The files that have absolute paths. In the archive, `@ROOT@` stands for the machine's root. */
const WITH_PATHS = ['etc/raftwall/raftwall.yaml', 'etc/keepalived/keepalived.conf'];

/** Archives all files of three firewalls after a release's `init`, `join` and `api-token create`. */
export function recordSetupFiles(tree: string, fixtures: string): Promise<void> {
  return withMachines({}, async (cluster) => {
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
    for (const machine of machines) replaceInFiles(machine, machine.root, '@ROOT@');
    const paths = machines.flatMap(({ id }) => [`${id}/etc`, `${id}/var`]);
    const archive = ['-czf', join(fixtures, SETUP_ARCHIVE), '--exclude=lock'];
    execFileSync('tar', [...archive, '-C', cluster.directory, ...paths]);
  });
}

/** Puts the recorded files on the machines of a cluster. */
export function restoreSetupFiles(cluster: Cluster, fixtures: string): Machine[] {
  execFileSync('tar', ['-xzf', join(fixtures, SETUP_ARCHIVE), '-C', cluster.directory]);
  const machines = machinesOf(cluster);
  for (const machine of machines) replaceInFiles(machine, '@ROOT@', machine.root);
  return machines;
}

function machinesOf(cluster: Cluster): Machine[] {
  return cluster.firewalls.map(({ index }) => new Machine(cluster, index));
}

function replaceInFiles(machine: Machine, from: string, to: string): void {
  for (const name of WITH_PATHS) machine.write(name, machine.read(name).replaceAll(from, to));
}
