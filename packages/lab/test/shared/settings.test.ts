import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { run } from '../../src/command.ts';
import { plan, waitOwners } from '../../src/index.ts';
import { sharedCluster } from '../support/with-cluster.ts';

let arrivals = null;
let activations = null;
const step = sharedCluster({ witness: true }, async (cluster) => {
  await cluster.start();
  arrivals = await cluster.keepOpening();
  activations = await cluster.firewalls[0].raftwall.activations();
});

function send({ directory, raftwall }, text, verb = 'apply') {
  writeFileSync(join(directory, 'settings.yaml'), text);
  return raftwall.command(['config', verb, join(directory, 'settings.yaml')]);
}
const statusOf = ({ raftwall }) => expect.poll(() => raftwall.status(), { interval: 200 });
const tablesOf = ({ namespace }) => namespace.exec('nft', ['list', 'tables']);
const isWell = { health: { sessionsSafe: true, problems: [] } };

step('bad settings and a diff change nothing', async ({ firewalls: [fw1, fw2, fw3] }) => {
  await fw3.namespace.exec('nft', [
    'table inet t { set s { type ipv4_addr; flags dynamic; }; chain c { add @s { ip saddr limit rate over 9/second }; }; }',
  ]);
  for (const [text, error] of [
    ['replication:\n  default: synch', /replication.default.*line 2/],
    [
      'steering: { outside: eth0, inside: eth9 }',
      /fw1, fw2, fw3: steering: there is no interface eth9/,
    ],
    ['cluster: { virtualAddresses: 192.168.0.77 }', /fw1: .*has none of the VIPs/],
    [
      `cluster: { virtualAddresses: [${plan.virtualLeft}, 192.168.0.13] }`,
      /fw3: .*is an address of this firewall/,
    ],
    ['sets: [{ nft: inet t s }]', /fw3: sets: nft inet t s cannot be copied safely: .* limit/],
  ])
    await expect(send(fw2, text)).rejects.toThrow(error);
  await fw3.namespace.exec('nft', ['delete table inet t']);
  expect(await send(fw2, 'replication: { default: sync }', 'diff')).toContain(
    '- default: async\n+ default: sync',
  );
  expect(await fw1.raftwall.command(['config', 'history', '--json'])).toBe('[]\n');
  expect(await tablesOf(fw1)).not.toContain('raftwall');
});

step('a VIP counts as listed in keepalived.conf as soon as it is there', async (cluster) => {
  const files = cluster.firewalls.map(({ id }) =>
    join(cluster.directory, id, 'run/keepalived.conf'),
  );
  const originals = files.map((it) => readFileSync(it, 'utf8'));
  // The daemons also read the file twice a second, so one try could pass by chance.
  for (let host = 111; host <= 115; host += 1) {
    const vip = `192.168.1.${host}`;
    for (const [at, file] of files.entries())
      writeFileSync(file, originals[at].replace(plan.virtualRight, vip));
    const text = `cluster: { virtualAddresses: [${plan.virtualLeft}, ${vip}] }`;
    const printed = await send(cluster.firewalls[0], text, 'diff');
    expect(printed).toContain(vip);
    expect(printed).not.toContain('is not in keepalived.conf yet');
  }
  for (const [at, file] of files.entries()) writeFileSync(file, originals[at]);
});

step(
  'the mode sync begins and ends, also through the witness',
  async ({ firewalls: [fw1, fw2], witness }) => {
    await send(
      { directory: fw1.directory, raftwall: witness.raftwall },
      'replication: { rules: [{ match: { ports: 22 }, mode: sync }] }',
    );
    expect((await fw1.raftwall.status()).sync.protected).toBe(0);
    await send(fw2, 'replication: { default: sync }');
    const codes = new Set();
    const protectedFlows = async () => {
      const { sync, health } = await fw1.raftwall.status();
      for (const { code } of health.problems) codes.add(code);
      return sync.protected;
    };
    await expect.poll(protectedFlows).toBeGreaterThan(80);
    expect([...codes]).not.toContain('settings-differ');
    await statusOf(fw1).toMatchObject({
      ...isWell,
      settings: { revision: 2, sections: ['replication'] },
    });
    expect(await send(fw1, 'Replication:\r\n  Default: SYNC\r\n')).toContain('No change');
    await fw2.raftwall.command(['config', 'rollback', '0']);
    expect(await tablesOf(fw1)).not.toContain('raftwall');
    expect(await fw1.raftwall.status()).toMatchObject({
      sync: null,
      settings: { revision: 3, sections: [] },
    });
  },
);

step(
  'on a terminal, a change that ends a protection needs an answer',
  async ({ firewalls: [fw1] }) => {
    const cli = join(import.meta.dirname, '../../../cli/bin/raftwall');
    const file = join(fw1.directory, 'run/raftwall.yaml');
    const typed = (words, input) =>
      run(
        'script',
        ['-qec', `'${cli}' --socket ${fw1.raftwall.socket} config ${words}`, '/dev/null'],
        { input },
      ).catch((error) => `failed: ${error.stdout}`);
    await send(fw1, 'sets: [{ ipset: banned }]');
    for (const words of [`apply ${file}`, 'rollback 0'])
      expect(await typed(words, 'n\n')).toMatch(
        /^failed.*banned will no longer be replicated.*not confirmed/s,
      );
    expect(await typed(`apply ${file}`, 'y\n')).toMatch(/Continue\?.*Revision 5 is committed/s);
    for (const words of ['rollback', 'rollback 0 --yes'])
      expect(await typed(words, '')).not.toMatch(/Continue|failed/);
  },
);

step('steering begins and ends', async (cluster) => {
  const [fw1, fw2] = cluster.firewalls;
  await send(fw2, 'steering: { outside: eth0, inside: eth1 }');
  await waitOwners(cluster, cluster.firewalls);
  await statusOf(fw1).toMatchObject(isWell);
  await send(fw2, 'steering:');
  for (const it of cluster.firewalls) expect(await tablesOf(it)).not.toContain('raftwall');
});

step(
  'a member that was down catches up, and flows that were left out survive a later power loss',
  async (cluster) => {
    const [fw1, fw2, fw3] = cluster.firewalls;
    await send(fw1, 'replication: { default: none }\ncapture: { filter: { protocols: udp } }');
    await fw3.stopDaemon();
    await statusOf(fw1).toMatchObject({ members: [{}, {}, { reachable: false }, {}] });
    expect(await send(fw1, 'replication: { default: sync }\ncapture: { filter: {} }')).toContain(
      'fw3 is unreachable and was not checked',
    );
    fw3.startRaftwall();
    expect(await fw3.raftwall.waitReady(30)).toMatchObject({ settings: { revision: 11 } });
    expect(await send(fw2, await fw3.raftwall.command(['config', 'history', '11']))).toContain(
      'No change',
    );
    await statusOf(fw2).toMatchObject(isWell);
    expect(await fw1.raftwall.activations()).toEqual(activations);
    await fw1.powerLoss();
    await cluster.waitActive();
    expect((await arrivals.settle()).dead).toEqual([]);
  },
);

step(
  'without a quorum a node starts with its settings, and changes none',
  async ({ firewalls: [, fw2, fw3] }) => {
    await Promise.all([fw2.killDaemon(), fw3.killDaemon()]);
    fw2.startRaftwall();
    await statusOf(fw2).toMatchObject({ quorum: false, sync: {}, settings: { revision: 11 } });
    await expect(send(fw2, 'replication: {}')).rejects.toThrow(/without a quorum/);
  },
);
