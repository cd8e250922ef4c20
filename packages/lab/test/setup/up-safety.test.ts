import { existsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'vitest';
import { type Traffic, waitFor } from '../../src/index.ts';
import { Operator } from '../remedies/operator.ts';
import { sharedCluster } from '../support/with-cluster.ts';
import {
  described,
  expectGreen,
  expectNoChange,
  sharedFile,
  stderrOf,
  up,
  writeFiles,
} from './as-code.ts';
import { vipChanges } from './machine.ts';

const step = sharedCluster({ firewalls: 2 }, async () => undefined);
const LOG = 'var/lib/raftwall/log';
let fw1: Operator;
let fw2: Operator;
let traffic: Traffic;

step(
  'run one by one, the first firewall waits without a VIP, and finishes by itself',
  async (cluster) => {
    [fw1, fw2] = [1, 2].map((n) => described(cluster, n, sharedFile(2)));
    await fw2.systemctl('enable', 'keepalived');
    expect(await up(fw2)).toMatchObject({ changed: true, state: 'waiting', waitingFor: ['fw1'] });
    expect(await stderrOf(fw2.raftwall('status'))).toMatch(
      /^1: .*waits for fw1\. fw1 at 10\.77\.0\.1:7650: connection refused/,
    );
    expect(await fw2.isActive('keepalived')).toBe(false);
    await expect(fw2.systemctl('is-enabled', 'keepalived')).rejects.toThrow();
    expect(await up(fw2, '--dry-run')).toMatchObject({ changed: false, state: 'waiting' });

    expect(await up(fw1)).toMatchObject({ state: 'member' });
    await expectGreen([fw1, fw2]);
    await waitFor('fw1 has the VIPs', () => cluster.holder?.id === 'fw1' || null);
    await expectNoChange([fw1, fw2]);
    traffic = await cluster.openSessions({ sessions: 20 });
  },
);

step('a machine that claims the id of a running member does not displace it', async (cluster) => {
  const other = new Operator(cluster, 3, await cluster.topology.addWitness(3));
  const [moves, witness] = [vipChanges(cluster), 'node: { witness: true }\n'];
  writeFiles(other, sharedFile(2, { more: witness }).replace('10.77.0.2', '10.77.0.3'));
  expect(await stderrOf(up(other))).toMatch(
    /^1: .*fw2 cannot join.*\nfw2 is a running member at 10\.77\.0\.2/,
  );
  expect(existsSync(other.path('var'))).toBe(false);
  await expectGreen([fw1, fw2]);

  // With the member's address too, it receives that member's packets, so fw1 finds fw2 silent.
  await other.namespace.ip([
    `address del ${other.address}/24 dev eth2`,
    `address add ${fw2.address}/24 dev eth2`,
  ]);
  const [{ address: mac }] = JSON.parse(
    await other.namespace.exec('ip', ['-j', 'link', 'show', 'eth2']),
  );
  await fw1.namespace.ip([`neighbor replace ${fw2.address} lladdr ${mac} dev eth2 nud permanent`]);
  await expect.poll(async () => (await fw1.client.status()).quorum).toBe(false);
  writeFiles(other, sharedFile(2, { more: witness }));
  expect(await stderrOf(up(other))).toMatch(/^1: /);
  expect(other.read('run/raftwalld.log')).toMatch(/The machine [0-9a-f:]{17} has 10\.77\.0\.2 too/);
  expect(existsSync(other.path(LOG))).toBe(false);
  await other.namespace.ip([
    `address del ${fw2.address}/24 dev eth2`,
    `address add ${other.address}/24 dev eth2`,
  ]);
  await fw1.namespace.ip([`neighbor del ${fw2.address} dev eth2`]);
  await expectGreen([fw1, fw2]);
  expect(fw1.read('run/raftwalld.log')).not.toContain('replaces the member');
  expect(moves).toEqual([]);
});

step(
  'a blank first firewall beside an unreachable cluster forms no second one, and takes no VIP',
  async (cluster) => {
    await fw1.raftwall('drain');
    await waitFor('fw2 has the VIPs', () => cluster.holder?.id === 'fw2' || null);
    await fw1.type('systemctl stop keepalived', 'systemctl stop raftwalld');
    expect(await fw1.type('raftwall reset --yes')).toContain('1. Here: raftwall up');
    await cluster.topology.setBlocked(1, true, ['members']);
    const moves = vipChanges(cluster);
    const arrivals = await cluster.keepOpening({ perSecond: 5 });
    expect(await up(fw1)).toMatchObject({ state: 'waiting', waitingFor: ['fw2'] });
    await fw1.systemctl('restart', 'raftwalld');
    await sleep(8_000);
    expect(await stderrOf(fw1.raftwall('status', '--wait-ready', '1'))).toMatch(
      /^4: .*waits for fw2/,
    );
    expect(existsSync(fw1.path(LOG))).toBe(false);
    expect(await fw1.isActive('keepalived')).toBe(false);
    expect(moves).toEqual([]);

    await cluster.topology.setBlocked(1, false, ['members']);
    await waitFor('fw1 has the VIPs', () => cluster.holder?.id === 'fw1' || null, {
      timeoutMs: 90_000,
    });
    await expectGreen([fw1, fw2]);
    expect((await arrivals.settle()).dead).toEqual([]);
    await traffic.assertSurvival();
  },
);
