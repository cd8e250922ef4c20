import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { jumpedClock } from '../../src/faults/jumped-clock.ts';
import { plan, waitFor } from '../../src/index.ts';
import { withCluster } from '../support/with-cluster.ts';
import { boot, cutPower, expectHealthy } from './blackout.ts';

const conntrack = ({ namespace }, line) => namespace.exec('conntrack', line.split(' '));
const tuple = (port) => `-s 10.50.0.1 -d 10.60.0.1 --sport ${port} --dport 9`;
const addTcp = (firewall, port) =>
  conntrack(
    firewall,
    `-I -p tcp ${tuple(port)} --state ESTABLISHED -t 432000 -u SEEN_REPLY,ASSURED`,
  );
const addUdp = (firewall, port, seconds) =>
  conntrack(firewall, `-I -p udp ${tuple(port)} -t ${seconds} -u SEEN_REPLY,ASSURED`);

/** The timeouts by source port. */
async function entriesOf(firewall) {
  const lines = (await conntrack(firewall, '-L -s 10.50.0.1')).matchAll(
    /^\w+ +\d+ (\d+) .*?sport=(\d+)/gm,
  );
  return Object.fromEntries([...lines].map(([, seconds, port]) => [port, Number(seconds)]));
}
const portsOf = async (firewall) => Object.keys(await entriesOf(firewall)).join();

it('the outage counts against each timeout, and a deleted or closed flow stays dead', () =>
  withCluster({ firewalls: 2 }, async (cluster) => {
    const [fw1, fw2] = cluster.firewalls;
    for (const port of [1, 2, 3, 4]) await addTcp(fw1, port);
    await addUdp(fw1, 5, 100);
    await addUdp(fw1, 6, 6);
    await sleep(2_000);
    await conntrack(fw1, `-U -p tcp ${tuple(3)} --state CLOSE`);
    await conntrack(fw1, `-D -p tcp ${tuple(2)}`);
    await expect.poll(() => portsOf(fw2), { interval: 5 }).toBe('1,3,4,5,6');
    await cutPower(cluster);
    await sleep(6_000);
    await boot(fw2);
    const entries = await entriesOf(fw2);
    expect(Object.keys(entries)).toEqual(['1', '4', '5']);
    expect(entries[1]).toBeLessThan(432_000 - 6);
    expect(entries[5]).toBeLessThan(100 - 6);

    // Without a quorum, no disk gets this delete.
    await waitFor('fw2 has the VIPs', () => cluster.holder);
    await conntrack(fw2, `-D -p tcp ${tuple(4)}`);
    await fw2.killDaemon();
    fw2.startRaftwall();
    await waitFor('fw2 is up', () => fw2.raftwall.status());
    expect(await portsOf(fw2)).toBe('1,5');
    await boot(fw1);
    await expectHealthy(cluster);
    expect([await portsOf(fw1), await portsOf(fw2)]).toEqual(['1,5', '1,5']);
  }));

it('the log wins over an older disk, and a running kernel makes a restore needless', () =>
  withCluster({}, async (cluster) => {
    const [fw1, fw2, fw3] = cluster.firewalls;
    for (const port of [1, 2]) await addTcp(fw1, port);
    await sleep(2_000);
    await fw3.powerLoss();
    await conntrack(fw1, `-D -p tcp ${tuple(2)}`);
    await addTcp(fw1, 3);
    await sleep(2_000);
    await cutPower(cluster);
    await boot(fw3);
    await waitFor('fw3 has the VIPs', () => cluster.holder);
    expect(await portsOf(fw3)).toBe('1,2');
    await boot(fw2);
    await cluster.waitReady();
    expect((await boot(fw1)).restore).toMatchObject({ outcome: 'not-needed', flows: 0 });
    await expectHealthy(cluster);
    for (const it of cluster.firewalls) expect(await portsOf(it)).toBe('1,3');
  }));

it.each([
  ['+901', 'too-old', /the last sync was 9\d\d s before/],
  ['-3600', 'clock', /the clock is behind/],
])('with the clock at %s s, no flow is restored', (offset, outcome, text) =>
  withCluster(
    { ...jumpedClock.cluster, firewalls: 2 },
    async (cluster) => {
      const [fw1, fw2] = cluster.firewalls;
      await addTcp(fw1, 1);
      await sleep(2_000);
      await cutPower(cluster);
      for (const { directory } of [fw1, fw2])
        writeFileSync(join(directory, 'clock'), `${offset}\n`);
      for (const it of [fw1, fw2]) expect((await boot(it)).restore).toMatchObject({ outcome });
      await cluster.waitActive();
      await cluster.waitReady();
      expect([await portsOf(fw1), await portsOf(fw2)]).toEqual(['', '']);
      expect(await fw2.raftwall.command(['status'])).toMatch(text);
      await expect.poll(() => fw2.raftwall.command(['failovers'])).toMatch(text);
    },
    jumpedClock.prepare,
  ),
);

it.each(['last-sync', 'table', 'log'])(
  'a firewall with a damaged %s forwards new connections',
  (name) =>
    withCluster({ firewalls: 1 }, async (cluster) => {
      const [fw1] = cluster.firewalls;
      await cutPower(cluster);
      const path = join(fw1.dataDirectory, name);
      const files =
        name === 'last-sync'
          ? [path, `${path}.copy`]
          : readdirSync(path, { recursive: true })
              .map((it) => join(path, it))
              .filter((it) => statSync(it).isFile());
      for (const file of files)
        writeFileSync(
          file,
          readFileSync(file)
            .subarray(0, 4_096)
            .map((it) => it ^ 1),
        );
      await fw1.powerOn();
      fw1.startRaftwall();
      await waitFor(
        'raftwalld is up, or has exited',
        () => !fw1.raftwall.running || fw1.raftwall.status(),
      );
      fw1.startKeepalived();
      await waitFor('fw1 has the VIPs', () => cluster.holder);
      const traffic = await cluster.openSessions({ sessions: 5 });
      await traffic.assertSurvival();
    }),
);

const banRules = `table inet fw; delete table inet fw; table inet fw {
  set banned { type ipv4_addr; flags timeout; }
  chain forward {
    type filter hook forward priority -5
    ip saddr @banned counter drop
    ip saddr ${plan.hostA} counter comment "passed"
  }
}`;
const nft = ({ namespace }, line) => namespace.exec('nft', [line]);
const loadRules = (firewall) => nft(firewall, banRules);
const banned = (firewall) => nft(firewall, 'list set inet fw banned');

it('a banned address never gets in: sets and settings come from the disk at a boot and a reload without a quorum', () =>
  withCluster(
    { firewalls: 2 },
    async (cluster) => {
      const [fw1, fw2] = cluster.firewalls;
      const file = join(cluster.directory, 'settings.yaml');
      writeFileSync(file, 'sets: [{ nft: inet fw banned }]\n');
      await fw1.raftwall.command(['config', 'apply', file, '--yes']);
      await fw1.raftwall.command(['verify']);
      const traffic = await cluster.openSessions({ sessions: 5 });
      await traffic.visit(20);
      await nft(
        fw1,
        `add element inet fw banned { ${plan.hostA} timeout 1h, 10.9.0.1 timeout 2s, 10.9.0.2 }`,
      );
      await expect.poll(() => banned(fw2), { interval: 5 }).toContain(plan.hostA);
      await cutPower(cluster);
      await sleep(2_000);
      expect(await boot(fw2, loadRules)).toMatchObject({ quorum: false, sets: [{ elements: 2 }] });
      const chain = () => nft(fw2, 'list chain inet fw forward');
      await expect.poll(chain).toMatch(/packets [1-9]\d* bytes \d+ drop/);
      expect(await chain()).toContain('packets 0 bytes 0 comment "passed"');

      await fw2.stopDaemon();
      fw2.startRaftwall();
      await waitFor('fw2 is up', () => fw2.raftwall.status());
      await loadRules(fw2);
      await expect.poll(() => banned(fw2)).toContain(plan.hostA);
      await nft(
        fw2,
        'delete element inet fw banned { 10.9.0.2 }; add element inet fw banned { 10.9.0.3 }',
      );
      await boot(fw1, loadRules);
      await expectHealthy(cluster);
      for (const it of [fw1, fw2])
        await expect
          .poll(async () => (await banned(it)).match(/\d+(\.\d+){3}/g).sort())
          .toEqual(['10.9.0.3', plan.hostA]);
    },
    async ({ firewalls }) => void (await Promise.all(firewalls.map(loadRules))),
  ));
