import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import type { Firewall, RoutedSite } from '../../src/index.ts';
import { clientOf } from '../support/admin-client.ts';
import {
  activeOf,
  expectAgreement,
  flowsOf,
  Sessions,
  tuplesOf,
  withSite,
} from './routed-sessions.ts';

const counts = { tcp: 40, udp: 10 };
type Three = [Firewall, Firewall, Firewall];

/** A switch fails behind the firewall's link, which keeps its carrier. Only BFD notices. */
async function withSilentLink({ namespace }: Firewall, during: () => Promise<void>): Promise<void> {
  const rule = 'PREROUTING -t raw -i eth0 -j DROP'.split(' ');
  await namespace.exec('iptables', ['-A', ...rule]);
  await during();
  await namespace.exec('iptables', ['-D', ...rule]);
}

async function expectRoutes(site: RoutedSite, sessions: Sessions, over: readonly Firewall[]) {
  await site.waitRoutes(over);
  await sessions.expectAllGoOn();
}

it.each(['bird-ecmp', 'frr-ecmp'] as const)(
  'H10 %s: routes leave a firewall that stops, hangs or loses a router, and traffic goes on without any raftwalld',
  (config) =>
    withSite({ firewalls: 3, snat: true, config }, async (site) => {
      const { topology, firewalls: all } = site.cluster;
      const [fw1, fw2, fw3] = all as Three;
      await site.waitRoutes(all);
      const sessions = await Sessions.open(site, counts);
      const routes = (...over: Firewall[]) => expectRoutes(site, sessions, over);

      const first = tuplesOf(await expectAgreement(site, counts.tcp + counts.udp));
      expect(await fw1.stopDaemon()).toBe(0);
      expect((await site.routes()).flat()).not.toContain(1);
      await routes(fw2, fw3);
      fw1.startRaftwall();
      await routes(...all);
      expect(await sessions.losses()).toEqual({ retransmitted: 0, unanswered: 0 });

      fw2.raftwall.signal('SIGSTOP');
      // The signals expire after 3 s. The kernel's routes to their IPv6 prefixes stay for up to 30 s.
      await site.waitRoutes([fw1, fw3], 10_000);
      await sessions.expectAllGoOn();
      fw2.raftwall.signal('SIGCONT');
      await site.waitRoutes(all);

      await withSilentLink(fw3, async () => {
        await routes(fw1, fw2);
        expect((await fw3.raftwall.status()).routing?.missingRouters).toEqual(['10.255.0.2']);
      });
      await site.waitRoutes(all);

      // The last node has no quorum, and the newest flows.
      await Promise.all([fw1.killDaemon(), fw2.killDaemon()]);
      await expect
        .poll(async () => (await fw3.raftwall.status()).routing?.announces)
        .toBe('was-ready');
      await routes(fw3);
      await fw3.killDaemon();
      await routes(fw1);
      await topology.setLink(1, 'right', 'down');
      await routes(fw2);

      // The first choice returns with an empty kernel, and finds no quorum.
      await fw1.powerLoss();
      await site.reboot(fw1);
      await expect
        .poll(async () => (await fw1.raftwall.status()).routing)
        .toMatchObject({ announces: 'withdrawn', missingRouters: [] });
      await fw1.killDaemon();
      const later = await Sessions.open(site, counts, 1);
      await routes(fw2);
      expect(await site.takePaths(fw1)).toEqual({ out: new Set(), back: new Set() });

      const carried = tuplesOf(await flowsOf(fw2));
      expect(carried).toEqual(expect.arrayContaining(first));
      for (const firewall of all) firewall.startRaftwall();
      await routes(...all);
      await later.expectAllGoOn();
      expect(tuplesOf(await expectAgreement(site, 2 * first.length))).toEqual(carried);
    }),
);

it('H10 bird-ecmp: routes leave a firewall and return to it after BIRD has scanned the kernel', () =>
  withSite({ firewalls: 3, snat: true, config: 'bird-ecmp' }, async (site) => {
    const defaultScanTimeMs = 60_000;
    const all = site.cluster.firewalls;
    const [fw1, fw2, fw3] = all as Three;
    await sleep(defaultScanTimeMs);
    await site.waitRoutes(all);
    const sessions = await Sessions.open(site, counts);

    await withSilentLink(fw3, () => expectRoutes(site, sessions, [fw1, fw2]));
    await expectRoutes(site, sessions, all);
  }));

it.each([
  { config: 'bird-standby', vrrp: false },
  { config: 'frr-standby', vrrp: true },
] as const)(
  'H10 $config, VRRP $vrrp: the routes follow the active node through a drain, a lost link and power loss',
  (options) =>
    withSite({ firewalls: 3, snat: true, ...options }, async (site) => {
      const { topology, firewalls: all } = site.cluster;
      const first = await activeOf(site);
      await site.waitRoutes([first]);
      const sessions = await Sessions.open(site, counts);
      const expectOnActive = async (): Promise<void> => {
        const isOnActive = async () => {
          const { index } = await activeOf(site);
          return (await site.routes()).every((hops) => String(hops) === String(index));
        };
        await expect.poll(isOnActive, { interval: 200 }).toBe(true);
        await sessions.expectAllGoOn();
      };

      const tuples = tuplesOf(await flowsOf(first));
      await clientOf(first).drain();
      expect((await site.routes()).flat()).not.toContain(first.index);
      await expectOnActive();
      expect(await sessions.losses()).toEqual({ retransmitted: 0, unanswered: 0 });
      await first.raftwall.command(['undrain']);
      await site.cluster.waitReady();

      const second = await activeOf(site);
      await topology.setLink(second.index, 'left', 'down');
      await expect.poll(async () => (await site.routes()).flat()).not.toContain(second.index);
      await sessions.expectAllGoOn();
      await topology.setLink(second.index, 'left', 'up');
      await site.cluster.waitReady();
      await expectOnActive();

      const third = await activeOf(site);
      await third.powerLoss();
      await expectOnActive();
      await site.reboot(third);
      await site.cluster.waitReady();
      expect(tuplesOf(await expectAgreement(site, counts.tcp + counts.udp))).toEqual(tuples);
      await Promise.all(all.map((firewall) => firewall.killDaemon()));
      await site.waitRoutes(all.slice(0, 1));
      await sessions.expectAllGoOn();
    }),
);
