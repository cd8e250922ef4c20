import { existsSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { expect } from 'vitest';
import { jumpedClock } from '../../src/faults/jumped-clock.ts';
import { type Traffic, waitFor } from '../../src/index.ts';
import { setUpWith } from '../release/release-setup.ts';
import { releases } from '../release/releases.ts';
import { sharedCluster } from '../support/with-cluster.ts';
import type { Machine } from './machine.ts';

const DATA = 'var/lib/raftwall';
const SESSIONS = 20;
let machines: Machine[];
let traffic: Traffic;

const onAll = (command: string, unit: string): Promise<unknown> =>
  Promise.all(machines.map((it) => it.systemctl(command, unit)));
const waitReady = (): Promise<unknown> =>
  Promise.all(machines.map((it) => it.raftwall('status', '--wait-ready', '30')));

function setClocks(offset: string): void {
  for (const machine of machines) {
    machine.write('clock.new', `${offset}\n`);
    renameSync(machine.path('clock.new'), machine.path('clock'));
  }
}

async function expectFlowsKept(): Promise<void> {
  for (const it of machines) expect((await it.status()).flows).toBeGreaterThanOrEqual(SESSIONS);
  await traffic.assertSurvival();
}

// The certificates of release 0.2.0 have a start date, which makes them the harder case.
const test = sharedCluster({}, async (cluster) => {
  machines = await setUpWith(releases[1]!.commit, cluster);
  await onAll('start', 'raftwalld');
  await waitReady();
  await onAll('start', 'keepalived');
  await waitFor(
    'a node is active',
    async () => cluster.holder && (await machines[0]!.status()).active,
  );
  traffic = await cluster.openSessions({ sessions: SESSIONS });
});

test('H13 a node rebuilds its checkpoint, snapshot, peers, certificates and key', async (cluster) => {
  const victim = machines.find(({ id }) => id !== cluster.holder?.id)!;
  const named = (directory: string, part: string): string =>
    `${directory}/${readdirSync(victim.path(`${DATA}/${directory}`)).find((it) => it.includes(part))}`;
  await victim.raftwall('snapshot');
  for (const files of [
    () => ({ missing: [named('table', 'MANIFEST')], empty: ['pki/node.pem'] }),
    () => ({
      missing: ['pki/node.key', 'pki/node.pem', 'api-tokens'],
      empty: ['pki/ca.pem', 'peers.json', named('snapshots', '.snapshot')],
    }),
  ]) {
    await victim.systemctl('stop', 'raftwalld');
    const { missing, empty } = files();
    for (const name of missing) rmSync(victim.path(`${DATA}/${name}`));
    for (const name of empty) victim.write(`${DATA}/${name}`, '');
    await victim.systemctl('start', 'raftwalld');
    await waitReady();
    await expectFlowsKept();
  }
  await expect.poll(() => existsSync(victim.path(`${DATA}/snapshots/current`))).toBe(true);
});

for (const offset of ['-400d', '+400d']) {
  test(`H12 all nodes start with their clocks at ${offset}, and are ready within 5 s after they are set`, async () => {
    const certificates = (): string[] => machines.map((it) => it.read(`${DATA}/pki/node.pem`));
    await onAll('stop', 'raftwalld');
    const good = certificates();
    setClocks(offset);
    for (const machine of machines) {
      const variables = Object.entries(jumpedClock.cluster!.environment!(machine.root));
      machine.environment = variables.map((pair) => pair.join('='));
      await machine.systemctl('start', 'raftwalld');
      machine.environment = [];
    }
    await Promise.all(machines.map((it) => waitFor('its status', () => it.status())));
    const before = certificates();
    // By a clock that is ahead they have expired, and are renewed.
    if (offset === '-400d') expect(before).toEqual(good);
    setClocks('+0');
    await Promise.all(machines.map((it) => it.raftwall('status', '--wait-ready', '5')));
    expect(certificates()).toEqual(before);
    await expectFlowsKept();
  });
}
