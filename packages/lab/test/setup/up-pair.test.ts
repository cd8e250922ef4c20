import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { type Cluster, type Traffic, waitFor } from '../../src/index.ts';
import { DROP_INVALID_INPUT } from '../../src/ruleset.ts';
import { CONFIG, type Operator } from '../remedies/operator.ts';
import { errorsIn, statusesDuring } from '../support/health-poll.ts';
import { sharedCluster } from '../support/with-cluster.ts';
import { described, expectGreen, expectNoChange, pidOf, sharedFile, up, upAll } from './as-code.ts';
import { vipChanges } from './machine.ts';

const step = sharedCluster(
  { firewalls: 2, rules: { extra: [DROP_INVALID_INPUT] } },
  async () => undefined,
);
let all: Operator[];
let traffic: Traffic;
let history: string[];

/** Sessions keep opening during `work`, and none is lost. */
async function withoutLoss(cluster: Cluster, work: () => Promise<void>): Promise<void> {
  const arrivals = await cluster.keepOpening({ perSecond: 5 });
  await work();
  expect((await arrivals.settle()).dead).toEqual([]);
  await arrivals.close();
  await traffic.assertSurvival();
}

async function expectKept(machine: Operator): Promise<void> {
  const { client } = machine;
  expect((await client.settingsHistory()).map(({ revision }) => revision)).toEqual([1]);
  expect(await client.config()).toMatchObject({
    capture: { filter: { ignoreProtocols: ['sctp'] } },
    api: { listen: '0.0.0.0:7680' },
  });
  expect((await client.listApiTokens()).map(({ name }) => name)).toEqual(['prometheus']);
  const messages = (await client.timeline()).events.map(({ message }) => message);
  expect(messages).toEqual(expect.arrayContaining(history));
}

step('blank firewalls become a green pair by one command on both at once', async (cluster) => {
  all = [1, 2].map((n) => described(cluster, n, sharedFile(2)));
  const [fw1] = all;
  expect(await up(fw1, '--dry-run')).toMatchObject({
    changed: true,
    state: 'waiting',
    waitingFor: ['fw2'],
  });
  expect(await fw1.isActive('raftwalld')).toBe(false);

  expect(await upAll(all)).toMatchObject(
    all.map(({ id }) => ({ node: id, changed: true, state: 'member' })),
  );
  await waitFor('fw1 has the VIPs', () => cluster.holder?.id === 'fw1' || null);
  await expectGreen(all);
  traffic = await cluster.openSessions({ sessions: 30 });
  const pids = all.map(pidOf);
  await expectNoChange(all);
  await expectNoChange(all, '--dry-run');
  expect(all.map(pidOf)).toEqual(pids);
  expect(all.map((it) => it.read(CONFIG))).toEqual([sharedFile(2), sharedFile(2)]);

  await fw1.client.applySettings('capture: { filter: { ignoreProtocols: [sctp] } }');
  await fw1.raftwall('api-token', 'create');
});

step('one command replaces the dead MASTER of a pair, which has no quorum', async (cluster) => {
  const [old, fw2] = all;
  const machine = cluster.firewall('fw1');
  await machine.powerLoss();
  await waitFor('fw2 has the VIPs', () => cluster.holder?.id === 'fw2' || null);
  await withoutLoss(cluster, async () => {
    expect(await up(fw2)).toMatchObject({ changed: false, state: 'member' });
    const { events } = await fw2.client.timeline();
    history = events.map(({ message }) => message).filter((it) => /started|settings/.test(it));
    expect(history.length).toBeGreaterThan(1);
    for (const name of ['etc', 'var', 'run']) rmSync(old.path(name), { recursive: true });
    mkdirSync(join(machine.directory, 'keepalived'), { recursive: true });
    await machine.powerOn();
    all = [described(cluster, 1, sharedFile(2)), fw2];
    const { actions } = await up(all[0]);
    expect(actions).toContain('Replace the member fw1 of the cluster edge, through fw2');
    await waitFor('fw1 has the VIPs again', () => cluster.holder?.id === 'fw1' || null);
    await expectGreen(all);
  });
  expect.soft(fw2.read('run/raftwalld.log')).not.toContain('from another CA');
  await expectKept(all[0]);
  await expectNoChange(all);
});

step(
  'the member link is renumbered without a restart, after its old addresses are gone',
  async (cluster) => {
    const [moves, pids] = [vipChanges(cluster), all.map(pidOf)];
    await withoutLoss(cluster, async () => {
      for (const [at, it] of all.entries()) {
        await it.namespace.ip([
          `address del ${it.address}/24 dev eth2`,
          `address add 10.88.0.${at + 1}/24 dev eth2`,
        ]);
        it.write(CONFIG, sharedFile(2, { network: '10.88.0' }));
      }
      expect(await up(all[1])).toMatchObject({ changed: true, next: ['Run raftwall up on fw1.'] });
      expect(await up(all[0])).toMatchObject({ changed: true });
      await expectGreen(all);
    });
    const { members } = await all[0].client.status();
    expect(members.map(({ address }) => address).toSorted()).toEqual([
      '10.88.0.1:7650',
      '10.88.0.2:7650',
    ]);
    expect(all.map(pidOf)).toEqual(pids);
    expect(moves).toEqual([]);
    await expectKept(all[1]);
    await expectNoChange(all);
  },
);

step('a key that needs a restart is applied to one firewall at a time', async (cluster) => {
  const pids = all.map(pidOf);
  const file = sharedFile(2, { network: '10.88.0', more: 'capture: { gatherMs: 4 }\n' });
  await withoutLoss(cluster, async () => {
    for (const it of all) it.write(CONFIG, file);
    const restart = { actions: ['Restart raftwalld for capture.gatherMs'] };
    expect(await upAll(all)).toMatchObject([restart, restart]);
    await expectGreen(all);
  });
  for (const [at, it] of all.entries()) expect(pidOf(it)).not.toBe(pids[at]);
  const runs = all.map((it) => {
    const lines = it.read('run/raftwalld.log').split('\n');
    const timeOf = (text) =>
      new Date(JSON.parse(lines.findLast((line) => line.includes(text))).time).getTime();
    return { stopMs: timeOf('"Shutting down"'), upMs: timeOf('"The node is up"') };
  });
  const [first, second] = runs.toSorted((a, b) => a.stopMs - b.stopMs);
  expect(second.stopMs).toBeGreaterThan(first.upMs);
  await expectNoChange(all);
});

step('a third firewall joins before the others have the new file', async (cluster) => {
  const file = sharedFile(3, { network: '10.88.0', more: 'capture: { gatherMs: 4 }\n' });
  await waitFor('fw1 has the VIPs', () => cluster.holder?.id === 'fw1' || null);
  await cluster.addFirewall();
  const fw3 = described(cluster, 3, file);
  await fw3.namespace.ip([
    `address del ${fw3.address}/24 dev eth2`,
    'address add 10.88.0.3/24 dev eth2',
  ]);
  const [moves, pids] = [vipChanges(cluster), all.map(pidOf)];
  await withoutLoss(cluster, async () => {
    const sockets = all.map((it) => it.path('run/raftwall/raftwall.sock'));
    const statuses = await statusesDuring(sockets, async () =>
      expect(await up(fw3)).toMatchObject({ changed: true, state: 'member' }),
    );
    expect.soft(errorsIn(statuses)).toEqual([]);
    for (const it of all) it.write(CONFIG, file);
    await upAll(all);
    await expectGreen([...all, fw3]);
  });
  expect(all.map(pidOf)).toEqual(pids);
  expect(moves).toEqual([]);
  await expectKept(fw3);
  await expectNoChange([...all, fw3]);
});
