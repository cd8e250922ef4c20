import { mkdirSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { activeOf, Sessions, withSite } from '../routed/routed-sessions.ts';
import { withCluster, withMachines } from '../support/with-cluster.ts';
import {
  addServers,
  deadWan,
  expectHandOver,
  expectNamed,
  gatewaySite,
  remote,
  waitChecked,
} from './gateway-site.ts';

it('R4: a pair with advert_int 1 hands over from a dead WAN port, and does not fail back at once', () =>
  withCluster(
    gatewaySite({ advertIntervalMs: 1_000, priorities: [110, 100] }),
    async (cluster) => {
      await expectHandOver(cluster, { host: remote.plain });
      await cluster.topology.setBlocked(1, false, ['right']);
      await waitChecked(cluster);
      await sleep(5_000);
      expect(cluster.holder.id).toBe('fw2');
    },
    addServers,
  ));

it.each(['follow', 'lead', 'strict'] as const)('R4: so do three firewalls in %s', (mode) =>
  withCluster({ mode }, (cluster) => expectHandOver(cluster)),
);

it.each([
  ['loses its default route', 'route del default'],
  ['gets a wrong gateway', 'route replace default via 192.168.1.77'],
])('a MASTER that %s hands over', (_, line) =>
  withCluster(
    gatewaySite(),
    (cluster) => {
      const fault = (_, { namespace }) => namespace.ip([line]);
      return expectHandOver(cluster, { host: remote.plain, fault, withinMs: 7_000 });
    },
    addServers,
  ),
);

it('a MASTER hands over that lost its default route while raftwalld was down', () =>
  withCluster(
    gatewaySite(),
    async (cluster) => {
      const [master] = cluster.firewalls;
      const sessions = await cluster.openSessions({ host: remote.plain, sessions: 20 });
      await master.killDaemon();
      await master.namespace.ip(['route del default']);
      master.startRaftwall();
      await sessions.assertSurvival();
      await expectNamed(cluster, master, /default route/);
    },
    addServers,
  ));

it('R4: with a failover hook', () => {
  const sections = {
    cluster: {
      name: 'lab',
      members: [1, 2, 3].map((n) => ({ id: `fw${n}`, address: `10.77.0.${n}` })),
    },
    vrrp: undefined,
    failover: { hook: ['/bin/sh', '-c', '[ "$0" = release ] || . "$DIRECTORY/move"'] },
  };
  return withMachines(
    { sections, environment: (DIRECTORY) => ({ DIRECTORY }) },
    async (cluster) => {
      for (const it of cluster.firewalls) {
        const routes = [cluster.hosts.a, cluster.hosts.b].map(
          ({ name }, side) =>
            `ip -n ${name} route replace default via 192.168.${side}.1${it.index}`,
        );
        mkdirSync(it.directory, { recursive: true });
        writeFileSync(`${it.directory}/move`, routes.join('\n'));
        await it.namespace.exec('iptables', ['-t', 'nat', '-F']);
      }
      for (const it of cluster.firewalls) it.startRaftwall();
      await waitChecked(cluster, {});
      await expectHandOver(cluster);
    },
  );
});

it('R4: with route signals, the active role leaves too', () =>
  withSite({ firewalls: 3, snat: true, config: 'bird-standby' }, async (site) => {
    const first = await activeOf(site);
    await site.waitRoutes([first]);
    const sessions = await Sessions.open(site, { tcp: 40, udp: 10 });
    await waitChecked(site.cluster);
    await deadWan(site.cluster, first);
    const hasLeft = async () =>
      (await activeOf(site)) !== first && !(await site.routes()).flat().includes(first.index);
    await expect.poll(hasLeft, { timeout: 5_000 }).toBe(true);
    await sessions.expectAllGoOn();
  }));
