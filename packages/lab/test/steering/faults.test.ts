import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { plan, waitOwners } from '../../src/index.ts';
import { activeOf, without } from '../routed/routed-sessions.ts';
import { clientOf } from '../support/admin-client.ts';
import { unreachableErrors } from '../support/many-hosts.ts';
import { servers, withSteeredSite } from './steered-site.ts';

const targets = servers.map((host) => ({ host, port: plan.arrivalsPort }));
const problemsOf = async ({ raftwall }) =>
  (await raftwall.status()).health.problems.map((it) => it.message).join('\n');

it.each([
  { firewalls: 3, snat: true, mode: 'sync', loser: 'active' },
  { firewalls: 3, snat: false, mode: 'async', loser: 'standby' },
  { firewalls: 5, snat: true, mode: 'async', loser: 'active' },
  { firewalls: 5, snat: false, mode: 'sync', loser: 'standby' },
])(
  '$firewalls firewalls, SNAT $snat, $mode: connections keep opening through a power loss of the $loser, its return and a drain',
  (options) =>
    withSteeredSite(options, async (site) => {
      const { cluster } = site;
      const all = cluster.firewalls;
      const choose = async (isActive) =>
        isActive ? activeOf(site) : without(all, await activeOf(site))[0];
      const arrivals = await site.cluster.keepOpening({ targets, perSecond: 50 });
      await sleep(2_000);
      const lost = await choose(options.loser === 'active');
      const lostAtMs = Date.now();
      await lost.powerLoss();
      const offAtMs = Date.now();
      await waitOwners(cluster, without(all, lost));
      await site.waitRoutes(without(all, lost));
      await site.reboot(lost);
      await waitOwners(cluster, all);
      await site.waitRoutes(all);

      const drained = await choose(options.loser !== 'active');
      await clientOf(drained).drain();
      await site.takePaths(drained);
      await waitOwners(cluster, without(all, drained));
      await sleep(1_000);
      expect(await site.takePaths(drained)).toEqual({ out: new Set(), back: new Set() });
      await drained.raftwall.command(['undrain']);
      await waitOwners(cluster, all);

      const { dead, neverOpened, established } = await arrivals.settle();
      const mayBeLost = ({ establishedAtMs: atMs }) =>
        options.mode === 'async' && atMs > lostAtMs - 20 && atMs <= offAtMs;
      expect([dead.filter((it) => !mayBeLost(it)), neverOpened]).toEqual([[], 0]);
      expect(established).toBeGreaterThan(300);
    }),
);

const sets = [{ ipset: 'banned' }];

it('a firewall gives up its buckets while it lacks a path, a carrier, its routes or a set, and when it stops', () =>
  withSteeredSite({ firewalls: 3, mode: 'sync', sections: { routing: {}, sets } }, async (site) => {
    const { cluster } = site;
    const all = cluster.firewalls;
    const [fw1, fw2, fw3] = all;
    const ipset = ({ namespace }, line) => namespace.exec('ipset', line.split(' '));
    for (const it of all) await ipset(it, 'create banned hash:ip');
    await ipset(fw1, 'add banned 192.0.2.1');
    const arrivals = await site.cluster.keepOpening({ targets });
    const expectOut = async (firewall, problem, repair) => {
      await waitOwners(cluster, without(all, firewall));
      await expect.poll(() => problemsOf(fw1)).toContain(problem);
      await repair();
      await waitOwners(cluster, all);
    };
    const nft = (input) => fw3.namespace.exec('nft', ['-f', '-'], { input });
    await nft(
      'table netdev cut { chain in { type filter hook ingress device eth0 priority -2000; ether type 0x88b5 drop; }; }',
    );
    await expectOut(fw3, 'fw1 cannot reach fw3 on eth0.', () => nft('delete table netdev cut'));

    await cluster.topology.setLink(2, 'left', 'down');
    await expectOut(fw2, 'fw1 cannot reach fw2 on eth1.', () =>
      cluster.topology.setLink(2, 'left', 'up'),
    );

    const bgp = (verb) =>
      fw3.namespace.exec('iptables', `${verb} INPUT -i eth0 -j DROP`.split(' '));
    const errorsBefore = await unreachableErrors(site.hosts.a);
    await bgp('-I');
    await expectOut(fw3, 'fw3 gives up its buckets: it has no route', () => bgp('-D'));
    expect(await unreachableErrors(site.hosts.a), 'refused SYNs').toBe(errorsBefore);

    await expect.poll(() => ipset(fw3, 'destroy banned')).toBe('');
    await expectOut(fw3, 'fw3 gives up its buckets: the set', () =>
      ipset(fw3, 'create banned hash:ip'),
    );

    expect(await fw2.stopDaemon()).toBe(0);
    await expectOut(fw2, 'fw2', () => fw2.startRaftwall());
    expect(await arrivals.settle()).toMatchObject({ dead: [], unopened: [] });
  }));
