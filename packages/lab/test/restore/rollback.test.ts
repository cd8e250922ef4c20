import { cpSync, lstatSync, renameSync, rmSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { type Cluster, type Firewall, Traffic } from '../../src/index.ts';
import { tablesAgree } from '../support/tables.ts';
import { withCluster } from '../support/with-cluster.ts';
import { boot, cutPower, expectHealthy, randomNat } from './blackout.ts';

const rules = { extra: [randomNat] };

/** Copies the data directory at one instant, as a hypervisor does. The result puts the copy back. */
function takeSnapshot({ raftwall, dataDirectory }: Firewall): () => void {
  const copy = `${dataDirectory}.snapshot`;
  raftwall.signal('SIGSTOP');
  cpSync(dataDirectory, copy, { recursive: true, filter: (it) => !lstatSync(it).isSocket() });
  raftwall.signal('SIGCONT');
  return () => {
    rmSync(dataDirectory, { recursive: true });
    renameSync(copy, dataDirectory);
  };
}

/** Resolves when the sessions are old enough to be on every disk. */
async function openSessions({ topology }: Cluster, echoPort: number): Promise<Traffic> {
  const hosts = { a: topology.hostA, b: topology.hostB };
  const traffic = await Traffic.open(hosts, { sessions: 20, echoPort });
  await sleep(3_000);
  return traffic;
}

it('L6 a standby that boots from a snapshot catches up under the same leader', () =>
  withCluster({ rules }, async (cluster) => {
    const [master, standby] = cluster.firewalls;
    const rollBack = takeSnapshot(standby);
    const traffic = await openSessions(cluster, 7_077);
    const { term } = await master.raftwall.status();
    await standby.powerLoss();
    rollBack();
    await boot(standby);
    await expectHealthy(cluster);
    await tablesAgree(cluster);
    expect(await standby.raftwall.status()).toMatchObject({ term });
    await master.powerLoss();
    await traffic.assertSurvival(90_000);
  }));

it('L6 the MASTER of a pair boots from a snapshot, and later takes the newer sessions back', () =>
  withCluster({ firewalls: 2, rules }, async (cluster) => {
    const [master, standby] = cluster.firewalls;
    const rollBack = takeSnapshot(master);
    const traffic = await openSessions(cluster, 7_077);
    await master.powerLoss();
    rollBack();
    await traffic.assertSurvival(90_000);
    await boot(master);
    await expectHealthy(cluster);
    await tablesAgree(cluster);
    await standby.powerLoss();
    await traffic.assertSurvival(90_000);
  }));

it('L6 a newer disk follows two firewalls that went on from their snapshots without it', () =>
  withCluster({ rules }, async (cluster) => {
    const [newer, ...older] = cluster.firewalls;
    const before = await openSessions(cluster, 7_077);
    const rollbacks = older.map(takeSnapshot);
    await before.openIdle(25);
    await sleep(4_000);
    await before.stopOpening();
    await cutPower(cluster);
    for (const rollBack of rollbacks) rollBack();
    await Promise.all(older.map((it) => boot(it)));
    await cluster.waitReady();
    const after = await openSessions(cluster, 7_078);
    await boot(newer);
    await expectHealthy(cluster);
    await tablesAgree(cluster);
    await Promise.all(older.map((it) => it.powerLoss()));
    for (const traffic of [before, after]) await traffic.assertSurvival(90_000);
  }));
