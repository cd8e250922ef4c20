import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { plan, waitFor } from '../../src/index.ts';
import { boot, cutPower, expectHealthy } from '../restore/blackout.ts';
import { withCluster } from '../support/with-cluster.ts';

const RULES = `table inet fw {
  set banned { type ipv4_addr; flags timeout; }
  chain forward {
    type filter hook forward priority -5
    ct state new ip saddr @banned drop
  }
}`;
const sets = [{ nft: 'inet fw banned' }, { ipset: 'banned' }];
const sh = ({ namespace }, script) => namespace.exec('sh', ['-ec', script]);
const loadRules = async (firewall) => {
  await sh(firewall, `nft '${RULES}'; ipset create banned hash:ip timeout 0`);
};
const ban = (firewall, address) =>
  sh(
    firewall,
    `nft add element inet fw banned { ${address} timeout 1h }; ipset add banned ${address} timeout 3600`,
  );
const unban = (firewall, address) =>
  sh(firewall, `nft delete element inet fw banned { ${address} }; ipset del banned ${address}`);
const fileOf = ({ dataDirectory }) => join(dataDirectory, 'uncommitted-sets');

async function expectBanned(firewall, addresses) {
  for (const list of ['nft list set inet fw banned', 'ipset save banned'])
    expect((await sh(firewall, list)).match(/\d+(\.\d+){3}/g)?.sort() ?? []).toEqual(addresses);
}

async function oldSetsProblem({ raftwall }) {
  const { health } = await raftwall.status();
  return health.problems.find(({ code }) => code === 'old-sets-used') ?? null;
}

const withSets = (firewalls, scenario) =>
  withCluster({ firewalls, sections: { sets } }, scenario, async (cluster) => {
    await Promise.all(cluster.firewalls.map(loadRules));
  });

/** The last firewall misses a ban, and then the others lose power. */
async function missBan(cluster) {
  const [fw1] = cluster.firewalls;
  await sleep(1_000);
  await cluster.firewalls.at(-1).powerLoss();
  await ban(fw1, plan.hostA);
  await sleep(2_500);
  await cutPower(cluster);
}

it("E6: a lone firewall's bans and unbans outlast a power cut, a restart and a reboot, and reach its peer", () =>
  withSets(2, async (cluster) => {
    const [fw1, fw2] = cluster.firewalls;
    await ban(fw1, '10.9.0.1');
    await fw1.raftwall.command(['verify']);
    await fw2.powerLoss();
    await expect.poll(() => fw1.raftwall.status()).toMatchObject({ quorum: false });
    await sleep(1_500);
    await ban(fw1, plan.hostA);
    const bannedAtMs = Date.now();
    await unban(fw1, '10.9.0.1');
    await sleep(1_000);
    await fw1.powerLoss();
    await boot(fw1, loadRules);
    await expectBanned(fw1, [plan.hostA]);

    await waitFor('fw1 has the VIPs', () => cluster.holder);
    await fw1.killDaemon();
    fw1.startRaftwall();
    await waitFor('fw1 is up', () => fw1.raftwall.status());
    await ban(fw1, '10.9.0.2');
    await fw1.stopDaemon();
    await fw1.powerLoss();
    writeFileSync(fileOf(fw1), `damaged\n${readFileSync(fileOf(fw1))}`);
    await boot(fw1, loadRules);
    await expectBanned(fw1, ['10.9.0.2', plan.hostA]);
    expect(readFileSync(join(fw1.directory, 'run/raftwalld.log'), 'utf8')).toContain(
      'uncommitted-sets has a damaged record.',
    );

    await boot(fw2, loadRules);
    await expectBanned(fw2, ['10.9.0.2', plan.hostA]);
    await expectHealthy(cluster);
    for (const it of [fw1, fw2]) {
      const [, seconds] = / timeout (\d+)/.exec(await sh(it, `ipset save | grep ${plan.hostA}`));
      expect(Math.abs(3_600 - (Date.now() - bannedAtMs) / 1_000 - seconds)).toBeLessThan(4);
      await expect.poll(() => existsSync(fileOf(it))).toBe(false);
    }
  }));

it('E7: a newer disk that can be reached wins, also without a quorum', () =>
  withSets(4, async (cluster) => {
    const [fw1, fw2, fw3, fw4] = cluster.firewalls;
    await missBan(cluster);
    await boot(fw2, loadRules);
    expect(await boot(fw4, loadRules)).toMatchObject({ quorum: false });
    await expectBanned(fw4, [plan.hostA]);
    for (const it of [fw1, fw3]) await boot(it, loadRules);
    await cluster.waitReady();
    await unban(fw4, plan.hostA);
    await expect.poll(() => expectBanned(fw1, [])).toBeUndefined();
    expect(await oldSetsProblem(fw4)).toBeNull();
  }));

it.each([2, 3])(
  'E7: the oldest of %i disks boots first, and status says how to end its sessions',
  (count) =>
    withSets(count, async (cluster) => {
      const [fw1] = cluster.firewalls;
      const oldest = cluster.firewalls.at(-1);
      await missBan(cluster);
      await boot(oldest, loadRules);
      await waitFor('it has the VIPs', () => cluster.holder);
      const traffic = await cluster.openSessions({ sessions: 10 });
      const openedAtMs = Date.now();
      for (const it of cluster.firewalls.slice(0, -1)) await boot(it, loadRules);
      await cluster.waitReady();
      await expectBanned(oldest, [plan.hostA]);
      const { member, message, remedy } = await waitFor('the warning', () => oldSetsProblem(fw1));
      const [fromMs, untilMs] = message.match(/\S+ \S+ UTC/g).map(Date.parse);
      expect([member, fromMs <= openedAtMs, openedAtMs <= untilMs]).toEqual([
        oldest.id,
        true,
        true,
      ]);
      await traffic.assertSurvival();

      const [, command] = /`raftwall (.+?)`.*`systemctl reload raftwalld`/.exec(remedy);
      const args = command.replace('ADDRESS', plan.hostA).split(' ');
      // The VIPs may be returning to fw1.
      await waitFor(
        'the MASTER has deleted the flows',
        () => cluster.holder?.raftwall.command(args) ?? null,
      );
      await traffic.mark();
      expect(await traffic.settle(1_500)).toMatchObject({ survived: 0 });
      oldest.raftwall.signal('SIGHUP');
      await expectHealthy(cluster);
    }),
);
