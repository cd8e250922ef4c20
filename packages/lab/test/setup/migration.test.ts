import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { type Cluster, waitFor } from '../../src/index.ts';
import { withMachines } from '../support/with-cluster.ts';
import {
  expectUndisturbed,
  instance,
  KEEPALIVED,
  keepalivedOfPair,
  type Pair,
  runningPair,
  SCRIPT,
  TAKEOVER_MS,
} from './conntrackd-pair.ts';
import { Machine } from './machine.ts';

/** `doctor` has no error and no warning about keepalived or conntrackd, and the sessions survive the loss of the MASTER. */
async function expectWorkingCluster(cluster: Cluster, pair: Pair): Promise<void> {
  const { master, backup, traffic } = pair;
  await master.waitForVoters(['fw1', 'fw2', 'fw3']);
  await expectUndisturbed(pair);
  for (const machine of [master, backup]) {
    const files = ['--config', machine.path('etc/raftwall/raftwall.yaml')];
    files.push('--keepalived', machine.path(KEEPALIVED));
    const { findings } = JSON.parse(await machine.raftwall('doctor', ...files, '--json'));
    expect(findings).not.toContainEqual(
      expect.objectContaining({
        severity: 'warning',
        check: expect.stringMatching(/keepalived|conntrackd/),
      }),
    );
    expect(findings).not.toContainEqual(expect.objectContaining({ code: 'fifo-unused' }));
    expect(await machine.isActive('conntrackd')).toBe(false);
    expect(machine.read(KEEPALIVED)).not.toMatch(/^\s*notify_master/m);
  }
  await cluster.firewall('fw1').powerLoss();
  await traffic.mark();
  await cluster.waitTakeover(cluster.firewall('fw1'));
  await traffic.assertSurvival();
  await expect.poll(() => backup.status()).toMatchObject({ active: 'fw2', quorum: true });
  await traffic.close();
}

const withPair = (scenario: (cluster: Cluster) => Promise<void>) => () =>
  withMachines({ firewalls: 2 }, scenario);

it(
  'init on the MASTER, an interrupted join, and then two joins: no session is lost and no VIP moves',
  withPair(async (cluster) => {
    const pair = await runningPair(cluster, true, (machine, isMaster) => {
      const lines = isMaster ? 'state MASTER\n    priority 150' : 'state BACKUP\n    priority 100';
      const text = keepalivedOfPair(machine.path(SCRIPT), lines);
      machine.write(KEEPALIVED, text);
    });
    const { master, backup, witness } = pair;
    const printed = await master.raftwall('init', '--name', 'edge', ...master.own);
    expect(printed).toMatch(/conntrackd is running.*\d passed.*^Done/ms);
    expect(printed).not.toMatch(/^(ok|skipped|@@) /m);
    await expect(
      master.raftwall('retire-conntrackd', '--root', master.root, '--yes'),
    ).rejects.toThrow(/conntrackd is still needed/);
    await expectUndisturbed(pair);

    const token = await master.token();
    const before = backup.read(KEEPALIVED);
    const block =
      'add table inet block; add chain inet block in { type filter hook input priority -5; tcp dport 7650 drop; }';
    await backup.namespace.exec('nft', [block]);
    const joining = backup.spawnRaftwall('join', token, ...backup.own);
    await waitFor('raftwalld runs on fw2', () => backup.status());
    joining.kill('SIGINT');
    expect(await once(joining, 'exit')).toEqual([1, null]);
    expect(backup.read(KEEPALIVED)).toBe(before);
    expect(['etc/raftwall', 'var'].filter((it) => existsSync(backup.path(it)))).toEqual([]);
    expect([await backup.isActive('raftwalld'), await backup.isActive('conntrackd')]).toEqual([
      false,
      true,
    ]);
    expect((await master.status()).members).toHaveLength(1);
    await backup.namespace.exec('nft', ['delete table inet block']);

    await backup.raftwall('join', token, ...backup.own);
    await witness.raftwall('join', await backup.token(), ...witness.own, '--witness');
    await master.raftwall('retire-conntrackd', '--root', master.root, '--yes');
    const again = await master.raftwall('init', '--name', 'edge', ...master.own, '--json');
    expect(JSON.parse(again)).toMatchObject({ changed: false, files: [] });
    expect((await master.status()).members).toMatchObject([
      { vrrpPriorities: { default: { ready: 224 } } },
      { vrrpPriorities: { default: { ready: 174 } } },
      { witness: true },
    ]);
    await expectWorkingCluster(cluster, pair);
  }),
);

it(
  'init on a BACKUP whose priority is the higher one, with nopreempt, no sync group, an include and CRLF',
  withPair(async (cluster) => {
    const pair = await runningPair(cluster, false, (machine, isMaster) => {
      const lines = `state BACKUP\n    nopreempt\n    priority ${isMaster ? 90 : 120}`;
      machine.write(KEEPALIVED, `${instance(0, lines)}include conf.d/*\n`.replaceAll('\n', '\r\n'));
      machine.write('etc/keepalived/conf.d/lan', instance(1, lines), 0o600);
    });
    const { master, backup, witness } = pair;
    await backup.raftwall('init', '--name', 'edge', ...backup.own);
    await witness.raftwall('join', await backup.token(), ...witness.own, '--witness');
    await expectUndisturbed(pair);
    await master.raftwall('join', await witness.token(), ...master.own);
    await backup.raftwall('retire-conntrackd', '--root', backup.root, '--yes');
    await expectWorkingCluster(cluster, pair);
  }),
);

it(
  'with --no-start and equal priorities, init on the BACKUP, and conntrackd stopped only at the end',
  withPair(async (cluster) => {
    const pair = await runningPair(cluster, false, (machine) => {
      const lines = 'state BACKUP\n    priority 100';
      const text = keepalivedOfPair(machine.path(SCRIPT), lines);
      machine.write(KEEPALIVED, text);
    });
    const { master, backup, witness } = pair;
    const byHand = async (machine: Machine, ...command: readonly string[]): Promise<void> => {
      await machine.raftwall(...command, ...machine.own, '--no-start');
      expect(await machine.isActive('raftwalld')).toBe(false);
      await machine.systemctl('start', 'raftwalld');
      if (machine === witness) return;
      await machine.raftwall('status', '--wait-ready', '60');
      await machine.systemctl('reload', 'keepalived');
    };
    const elsewhere = ['init', '--name', 'edge', ...backup.own, '--root', witness.root];
    await expect(backup.raftwall(...elsewhere)).rejects.toThrow(/keepalived is running, but/);
    await byHand(backup, 'init', '--name', 'edge');
    await expectUndisturbed(pair);
    await byHand(master, 'join', await backup.token());
    await byHand(witness, 'join', await master.token(), '--witness');
    await expectUndisturbed(pair);
    // Without the blocked port, the two conntrackd and raftwall recreate each other's flows.
    expect(master.read('run/raftwalld.log')).not.toMatch(/deleted flows/);
    await master.systemctl('stop', 'conntrackd');
    await backup.raftwall('retire-conntrackd', '--root', backup.root, '--yes');
    await expectWorkingCluster(cluster, pair);
  }),
);

it(
  'an active/active pair gets two traffic groups, and each VIP stays on its firewall',
  withPair(async (cluster) => {
    const [fw1, fw2] = [new Machine(cluster, 1), new Machine(cluster, 2)];
    const witness = new Machine(cluster, 3, await cluster.topology.addWitness(3));
    for (const [machine, own] of [
      [fw1, 1],
      [fw2, 0],
    ] as const) {
      const lines = (n: number) => (n === own ? 'state MASTER\n    priority 101' : 'priority 100');
      machine.write(KEEPALIVED, instance(0, lines(0)) + instance(1, lines(1)));
    }
    await Promise.all([fw1, fw2].map((it) => it.systemctl('start', 'keepalived')));
    await waitFor('fw1 has its VIP', () => cluster.holder);
    await sleep(TAKEOVER_MS);
    const changes = () =>
      [fw1, fw2].map((it) => it.read('run/keepalived.log').match(/Entering MASTER/g));
    const before = changes();
    await fw1.raftwall('init', '--name', 'edge', ...fw1.own);
    await witness.raftwall('join', await fw1.token(), ...witness.own, '--witness');
    await fw2.raftwall('join', await witness.token(), ...fw2.own);
    await sleep(TAKEOVER_MS);
    expect(changes()).toEqual(before);
    expect(await witness.status()).toMatchObject({
      groups: [{ active: 'fw2' }, { active: 'fw1' }],
    });
  }),
);
