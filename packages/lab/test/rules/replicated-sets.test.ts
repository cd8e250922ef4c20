import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'vitest';
import { sharedCluster } from '../support/with-cluster.ts';
import { apply, expectHealthy, managed, nft, ruleset } from './managed-site.ts';

/** Longer than a wrong element would need to reach the other firewall. */
const replicationMs = 3_000;
const unconfirmed = ['--confirm-within', '1h'];

function site(mark, listed = '10.8.0.0/24') {
  const map = 'map hosts { type ipv4_addr : ipv4_addr; elements = { 10.5.0.1 : 10.5.0.2 }; }';
  return `${ruleset(mark, { listed }).replace('auto-merge; ', '')}table inet fw { ${map}; }\n`;
}

const step = sharedCluster({ firewalls: 2, witness: true, ...managed }, async (cluster) => {
  const [fw1] = cluster.firewalls;
  await cluster.start();
  await expectHealthy(cluster.firewalls);
  await apply(fw1, site('first'), '--yes');
  for (const it of cluster.firewalls)
    await nft(it, 'table inet f2b { set s { type ipv4_addr; }; }');
  const file = join(fw1.directory, 'sets.yaml');
  writeFileSync(
    file,
    'sets: [{ nft: inet fw banned }, { nft: inet fw hosts }, { nft: inet f2b s }]',
  );
  await fw1.raftwall.command(['config', 'apply', file]);
  await expectHealthy(cluster.firewalls);
});

/** All firewalls get these addresses in the set, and keep them. */
async function expectElements(firewalls, set, addresses) {
  const read = () =>
    Promise.all(
      firewalls.map(async (it) => (await nft(it, `list ${set}`)).match(/\d+(\.\d+){3}(\/\d+)?/g)),
    );
  const expected = firewalls.map(() => addresses);
  await expect.poll(read, { timeout: 15_000, interval: 200 }).toEqual(expected);
  await sleep(replicationMs);
  expect(await read()).toEqual(expected);
}

step("R5: `flush ruleset` leaves another program's replicated set", async ({ firewalls }) => {
  await nft(firewalls[0], 'add element inet f2b s { 10.7.0.1 }');
  await expectElements(firewalls, 'set inet f2b s', ['10.7.0.1']);
  expect(await apply(firewalls[0], site('flushed'), '--yes')).toMatch(/stay in force: .*inet f2b/);
  await expectElements(firewalls, 'set inet f2b s', ['10.7.0.1']);
});

step('R6: an undo brings back the bans that the change has covered', async ({ firewalls }) => {
  const [fw1, fw2] = firewalls;
  const banned = (...addresses) => expectElements(firewalls, 'set inet fw banned', addresses);
  await nft(fw2, 'add element inet fw banned { 10.9.0.7 timeout 1h, 10.10.0.1, 10.11.0.1 }');
  await banned('10.8.0.0/24', '10.9.0.7', '10.10.0.1', '10.11.0.1');
  await apply(fw1, site('covering', '10.9.0.0/24, 10.10.0.1'), ...unconfirmed);
  await nft(
    fw1,
    'delete element inet fw banned { 10.11.0.1 }; add element inet fw banned { 10.12.0.1 }',
  );
  await banned('10.9.0.0/24', '10.10.0.1', '10.12.0.1');
  await fw2.raftwall.command(['rules', 'cancel']);
  await banned('10.8.0.0/24', '10.9.0.7', '10.10.0.1', '10.12.0.1');
  // They are still run-time elements.
  await apply(fw1, site('other', '10.6.0.0/24'), '--yes');
  await banned('10.6.0.0/24', '10.9.0.7', '10.10.0.1', '10.12.0.1');
});

step('R6: so does the undo after a crash of raftwalld', async ({ firewalls }) => {
  await apply(firewalls[0], site('covering', '10.9.0.0/24'), ...unconfirmed);
  await expectElements(firewalls, 'set inet fw banned', ['10.9.0.0/24', '10.10.0.1', '10.12.0.1']);
  for (const it of firewalls) await it.killDaemon();
  for (const it of firewalls) it.startRaftwall();
  await expectHealthy(firewalls);
  await expectElements(firewalls, 'set inet fw banned', [
    '10.6.0.0/24',
    '10.9.0.7',
    '10.10.0.1',
    '10.12.0.1',
  ]);
});

step('R8: a value that was changed at run time stays', async ({ firewalls }) => {
  const [fw1] = firewalls;
  const hasValue = () => expectElements(firewalls, 'map inet fw hosts', ['10.5.0.1', '10.5.0.3']);
  await nft(
    fw1,
    'delete element inet fw hosts { 10.5.0.1 }; add element inet fw hosts { 10.5.0.1 : 10.5.0.3 }',
  );
  await hasValue();
  await apply(fw1, site('unrelated', '10.6.0.0/24'), ...unconfirmed);
  await hasValue();
  await fw1.raftwall.command(['rules', 'cancel']);
  await hasValue();
  await apply(fw1, site('changed', '10.6.0.0/24').replace('10.5.0.2', '10.5.0.4'), ...unconfirmed);
  await expectElements(firewalls, 'map inet fw hosts', ['10.5.0.1', '10.5.0.4']);
  await fw1.raftwall.command(['rules', 'cancel']);
  await hasValue();
  await expectHealthy(firewalls);
});
