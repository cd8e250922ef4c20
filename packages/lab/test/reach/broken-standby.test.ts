import { describe, expect, it } from 'vitest';
import { plan } from '../../src/index.ts';
import { sharedCluster, withCluster } from '../support/with-cluster.ts';
import {
  addServers,
  defaultRoute,
  defaultRoute6,
  expectNamed,
  gatewaySite,
  policyRouting,
  remote,
  waitChecked,
} from './gateway-site.ts';

const outputOf = (firewall, ...words) =>
  firewall.raftwall.command(words).then(
    (text) => ({ exitCode: 0, text }),
    (error) => ({ exitCode: error.exitCode, text: `${error.stdout}${error.message}` }),
  );

describe('a standby is named within 10 s, and is not ready', () => {
  const sessions = [];
  const site = gatewaySite({ ipv6: true, lines: [defaultRoute, defaultRoute6, ...policyRouting] });
  const step = sharedCluster(site, async (cluster) => {
    await addServers(cluster);
    await cluster.start();
    // Every path but the first has a single session.
    for (const [at, host] of Object.values(remote).entries()) {
      const options = {
        host,
        echoPort: 7_001 + at,
        sessions: at === 0 ? 200 : 1,
        intervalMs: 1_000,
      };
      sessions.push(await cluster.openSessions(options));
    }
  });

  step('R3, R6: if its WAN port passes nothing, and the commands say so', async (cluster) => {
    const [master, standby] = cluster.firewalls;
    await waitChecked(cluster);
    await cluster.topology.setBlocked(2, true, ['right']);
    await expectNamed(cluster, standby, /^eth0 of fw2 does not reach/);
    const named = expect.stringContaining('eth0 of fw2');
    expect(await outputOf(master, 'status')).toMatchObject({ text: named });
    expect(await outputOf(master, 'explain', '--dst', remote.bySource)).toMatchObject({
      text: named,
    });
    for (const words of [['doctor'], ['drill'], ['transfer', 'fw2']])
      expect(await outputOf(master, ...words), words[0]).toEqual({ exitCode: 1, text: named });
    await cluster.topology.setBlocked(2, false, ['right']);
    await waitChecked(cluster);
  });

  step('if its LAN port is in the wrong VLAN', async (cluster) => {
    await cluster.topology.miswire(2, 'left', 'members');
    await expectNamed(cluster, cluster.firewall('fw2'), /^eth1 of fw2 does not reach/);
    await cluster.topology.setBlocked(2, false, ['left']);
    await waitChecked(cluster);
  });

  const bySource = `from ${plan.hostA} lookup 100`;
  for (const [name, fault, repair, message] of [
    [
      'lacks the default route',
      'route del 0.0.0.0/0',
      defaultRoute,
      /no route .* default route via/,
    ],
    ['lacks the IPv6 default route', 'route del ::/0', defaultRoute6, /IPv6 default route/],
    [
      'has a wrong gateway',
      'route replace default via 192.168.1.77',
      defaultRoute,
      /gateway 192.168.1.77 on eth0/,
    ],
    [
      'has a wrong IPv6 gateway',
      'route replace default via fd00:b::77',
      defaultRoute6,
      /gateway fd00:b::77 on eth0/,
    ],
    ['lacks an ip rule', `rule del ${bySource}`, `rule add ${bySource}`, /ip rule for table 100/],
    [
      'lacks an ip rule for a mark',
      'rule del fwmark 5',
      'rule add fwmark 5 lookup 101',
      /mark 0x5.* table 101/,
    ],
    [
      'has a smaller MTU',
      'link set eth0 mtu 1400',
      'link set eth0 mtu 1500',
      /MTU 1400 on eth0, but fw1 with 1500/,
    ],
  ] as const) {
    step(`R5: if it ${name}`, async (cluster) => {
      const standby = cluster.firewall('fw2');
      await standby.namespace.ip([fault]);
      await expectNamed(cluster, standby, message);
      expect(await standby.raftwall.status()).toMatchObject({ ready: false });
      await standby.namespace.ip([repair]);
      await waitChecked(cluster);
    });
  }

  step('and it stays the last resort', async (cluster) => {
    const [master, standby] = cluster.firewalls;
    expect(cluster.holder).toBe(master);
    await standby.namespace.ip(['rule del fwmark 5']);
    await expectNamed(cluster, standby, /table 101/);
    await master.powerLoss();
    const marked = sessions.pop();
    await Promise.all(sessions.map((it) => it.assertSurvival()));
    // The error was true.
    await expect(marked.assertSurvival(2_500)).rejects.toThrow();
  });
});

it('with pathChecks: report, a dead port is an error, and nothing moves', () =>
  withCluster(gatewaySite({ cluster: { pathChecks: 'report' } }), async (cluster) => {
    await waitChecked(cluster);
    for (const victim of cluster.firewalls) {
      await cluster.topology.setBlocked(victim.index, true, ['right']);
      await expectNamed(cluster, victim, /^eth0 of/);
      expect(await victim.raftwall.status()).toMatchObject({
        ready: true,
        active: 'fw1',
        vrrp: { trackFileValue: 1 },
      });
      await cluster.topology.setBlocked(victim.index, false, ['right']);
      await waitChecked(cluster);
    }
  }));
