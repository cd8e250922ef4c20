import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { firewallAddresses, plan, type Traffic } from '../../src/index.ts';
import { waitGreen, waitUnproven } from '../support/verdict.ts';
import { sharedCluster, withCluster } from '../support/with-cluster.ts';
import {
  addServers,
  defaultRoute,
  defaultRoute6,
  expectCalm,
  framesFrom,
  gatewaySite,
  remote,
  statesOn,
  waitChecked,
} from './gateway-site.ts';

/** Longer than any check needs to fail. */
const CALM_MS = 7_000;

describe('no move and no error', () => {
  let sessions: Traffic;
  const step = sharedCluster(
    gatewaySite({ ipv6: true, lines: [defaultRoute, defaultRoute6] }),
    async (cluster) => {
      await addServers(cluster);
      await cluster.start();
    },
  );
  const flap = async ({ topology }, index, downMs) => {
    const host = [topology.hostA, topology.hostB][index];
    await host.exec('tc', 'qdisc add dev eth0 root pfifo limit 0'.split(' '));
    await sleep(downMs);
    await host.exec('tc', 'qdisc del dev eth0 root'.split(' '));
    await sleep(700);
  };

  step('with a VLAN that has no known host', async (cluster) => {
    await waitChecked(cluster);
    await expectCalm(cluster, CALM_MS);
  });

  step(
    'under traffic, and the probes are a few ARP requests and neighbor solicitations',
    async (cluster) => {
      sessions = await cluster.openSessions({ host: remote.plain, sessions: 20 });
      await expectCalm(cluster, 0, async () => {
        const captures = cluster.firewalls.flatMap((it) =>
          ['eth0', 'eth1'].map((link) => framesFrom(it, link)),
        );
        const all = await Promise.all(captures);
        expect(all.flat().filter((it) => !/^ARP, |ICMP6, neighbor (sol|adv)/.test(it))).toEqual([]);
        const [own, probes] = [firewallAddresses(2), all[2]];
        expect(probes.join('\n')).toContain(`who-has ${plan.hostB} tell ${own.right},`);
        expect(probes.join('\n')).toContain(
          `${own.right6} > ${plan.hostB6}: ICMP6, neighbor solicitation`,
        );
        expect(probes.length).toBeLessThanOrEqual(10);
      });
    },
  );

  step('with a gateway that is down for all', (cluster) =>
    expectCalm(cluster, 0, async () => {
      for (const downMs of [500, 900, CALM_MS]) await flap(cluster, 1, downMs);
    }),
  );

  step("with an operator's blackhole route on the MASTER", async (cluster) => {
    const { namespace } = cluster.holder;
    await expectCalm(cluster, CALM_MS, () => namespace.ip([`route add blackhole ${remote.plain}`]));
    await namespace.ip([`route del blackhole ${remote.plain}`]);
  });

  step('with a host that sleeps', (cluster) =>
    expectCalm(cluster, 0, async () => {
      for (const downMs of [900, CALM_MS]) await flap(cluster, 0, downMs);
    }),
  );

  step('with isolated switch ports, also while the gateway is down', async (cluster) => {
    await expectCalm(cluster, 2_000, async () => {
      for (const index of [1, 2]) await cluster.topology.isolate(index, 'right');
      await sleep(3_000);
      for (const downMs of [700, CALM_MS]) await flap(cluster, 1, downMs);
    });
    await waitChecked(cluster);
    await sessions.assertSurvival(60_000);
  });
});

it('an interface with only a VIP, virtual_routes and virtual_rules: untested, silent and no error', () => {
  const additions = `virtual_routes {
    0.0.0.0/0 via ${plan.hostB}
    203.0.113.0/25 via ${plan.hostB} table 100
  }
  virtual_rules {
    to 203.0.113.0/25 table 100 priority 500
  }`;
  const edit = (conf: string) => conf.replace('interface eth0', `interface eth1\n  ${additions}`);
  const site = gatewaySite({ lines: ['address flush dev eth0 scope global'], edit });
  return withCluster(
    { ...site, sysctls: { 'net.ipv4.conf.all.rp_filter': 1 } },
    async (cluster) => {
      const [master, standby] = cluster.firewalls;
      const sessions = [];
      for (const [at, host] of [remote.plain, remote.bySource, plan.hostB].entries())
        sessions.push(await cluster.openSessions({ host, echoPort: 7_001 + at, sessions: 5 }));
      await waitUnproven(cluster);
      await expectCalm(cluster, 3_000, async () =>
        expect(await framesFrom(standby, 'eth0')).toEqual([]),
      );
      expect(await statesOn(standby)).toEqual({ eth0: 'untested', eth1: 'works' });
      expect(await master.raftwall.command(['status'])).toMatch(
        /untested[\s\S]*eth0|eth0.*untested/i,
      );
      await master.powerLoss();
      await Promise.all(sessions.map((it) => it.assertSurvival()));
    },
    addServers,
  );
});

it('a tunnel that only the MASTER has is untested', () =>
  withCluster(
    gatewaySite(),
    async (cluster) => {
      const [master, standby] = cluster.firewalls;
      const { hostB } = cluster.topology;
      await master.namespace.ip([
        `link add vpn0 type veth peer name vpn0 netns ${hostB.name}`,
        'link set vpn0 address 02:00:00:00:00:01 arp off up',
        `route add ${remote.plain} dev vpn0`,
      ]);
      await hostB.sysctl({ 'net.ipv4.conf.all.rp_filter': 0, 'net.ipv4.conf.vpn0.rp_filter': 0 });
      await hostB.ip(['link set vpn0 address 02:00:00:00:00:01 arp off up']);
      await cluster.openSessions({ host: remote.plain, sessions: 5 });
      await waitUnproven(cluster);
      await expectCalm(cluster, CALM_MS);
      expect(await statesOn(standby)).toMatchObject({ vpn0: 'untested', eth1: 'works' });
    },
    addServers,
  ));

it('with pathChecks: off, no probe is sent', () =>
  withCluster(gatewaySite({ cluster: { pathChecks: 'off' } }), async (cluster) => {
    await waitGreen(cluster);
    const frames = await Promise.all(cluster.firewalls.map((it) => framesFrom(it, 'eth0')));
    expect(frames.flat().filter((it) => it.includes(plan.hostB))).toEqual([]);
  }));
