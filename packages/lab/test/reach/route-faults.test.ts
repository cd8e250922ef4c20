import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { plan } from '../../src/index.ts';
import { withCluster } from '../support/with-cluster.ts';
import {
  addServers,
  defaultRoute,
  expectCalm,
  expectHandOver,
  expectNamed,
  gatewaySite,
  remote,
  waitChecked,
} from './gateway-site.ts';

const sendsMail = (conf: string) =>
  conf.replace('vrrp_sync_group G1 {', '$&\n  notify_master "/bin/true"');
/** Host B is a second gateway too. */
const secondGateway = '192.168.1.4';

async function addSecondGateway(cluster) {
  await addServers(cluster);
  await cluster.topology.hostB.ip([`address add ${secondGateway}/24 dev eth0`]);
}

it('P8: beside a script that sends mail, a route that is lost in a reboot is an error, and stops the failback', () =>
  withCluster(
    gatewaySite({ edit: sendsMail, priorities: [110, 100] }),
    async (cluster) => {
      const [first, second] = cluster.firewalls;
      const sessions = await cluster.openSessions({ host: remote.plain, sessions: 20 });
      await waitChecked(cluster);
      await first.powerLoss();
      await sessions.assertSurvival();
      await first.powerOn();
      await first.namespace.ip(['route del default']);
      first.startRaftwall();
      first.startKeepalived();
      await sleep(8_000);
      await expectNamed(cluster, first, /default route/);
      expect(cluster.holder).toBe(second);
      await sessions.assertSurvival();
    },
    addServers,
  ));

it.for([
  // The main uplink, on eth2, does not lead to the server.
  ['takes the main uplink', 'route add default via 10.77.0.99'],
  ['is refused', 'route add unreachable default'],
])(
  'P9: the traffic leaves a MASTER that loses the ip rule for a second uplink, if it then %s',
  ([, mainRoute]) => {
    const rule = `from ${plan.hostA} lookup 100`;
    const lines = [mainRoute, `route add default via ${plan.hostB} table 100`, `rule add ${rule}`];
    const fault = (_, { namespace }) => namespace.ip([`rule del ${rule}`]);
    const expected = { host: remote.plain, fault, named: /table 100/, withinMs: 7_000 };
    return withCluster(gatewaySite({ lines }), (it) => expectHandOver(it, expected), addServers);
  },
);

it('P11: beside 60,000 blackholes, a standby that lacks a route is named', () => {
  const blackholes = Array.from(
    { length: 60_000 },
    (_, at) => `route add blackhole 11.${at >> 8}.${at & 255}.0/24`,
  );
  const inner = `${remote.bySource}/32 via ${secondGateway}`;
  const lines = [defaultRoute, ...blackholes, `route add ${inner}`];
  return withCluster(
    gatewaySite({ lines }),
    async (cluster) => {
      await cluster.openSessions({ host: remote.plain, sessions: 20 });
      await sleep(3_000);
      await cluster.openSessions({ host: remote.bySource, echoPort: 7_001, sessions: 5 });
      await cluster.firewalls[1].namespace.ip([`route del ${inner}`]);
      await expectNamed(cluster, cluster.firewalls[1], /route to 203.0.113.7\/32/);
    },
    addSecondGateway,
  );
});

it('P12: a VIP that only keepalived.conf has is checked', () =>
  withCluster(
    gatewaySite({
      lines: (index) => [
        'link add dmz up type veth peer name dmz-port',
        `address add 10.30.0.${index}/24 dev dmz`,
      ],
      edit: (conf) => conf.replace('virtual_ipaddress {', '$&\n    10.30.0.100/24 dev dmz'),
    }),
    async (cluster) => {
      const [master, standby] = cluster.firewalls;
      await cluster.keepOpening();
      await master.namespace.exec('ping', ['-c1', '10.30.0.9']);
      await waitChecked(cluster, { dmz: 'works' });
      await sleep(5_000);
      await cluster.topology.switch.ip(['link set fw2-dmz nomaster']);
      await expectNamed(cluster, standby, /^dmz of fw2/);
    },
    async ({ topology, firewalls }) => {
      // The switch is the host too, and must reply only through its bridge.
      await topology.switch.sysctl({ 'net.ipv4.conf.all.arp_ignore': 1 });
      await topology.switch.ip(['link add dmz up type bridge', 'address add 10.30.0.9/24 dev dmz']);
      for (const { id, namespace } of firewalls) {
        await namespace.ip([`link set dmz-port netns ${topology.switch.name} name ${id}-dmz`]);
        await topology.switch.ip([`link set ${id}-dmz master dmz up`]);
      }
    },
  ));

it('P12: a cluster that lists no VIP follows its MASTER, also through a restart of raftwalld', () =>
  withCluster(
    gatewaySite({ cluster: { virtualAddresses: [] } }),
    async (cluster) => {
      const sessions = await cluster.openSessions({ host: remote.plain, sessions: 20 });
      await waitChecked(cluster);
      const master = cluster.holder;
      const standby = cluster.firewalls.find((it) => it !== master);
      const { epoch } = await master.raftwall.status();
      // keepalived does not repeat its state, so only the VIPs show it to the new daemon.
      await master.killDaemon();
      master.startRaftwall();
      await expect
        .poll(async () => (await standby.raftwall.status()).epoch, { timeout: 20_000 })
        .toBeGreaterThan(epoch);
      await waitChecked(cluster);
      expect((await standby.raftwall.status()).active).toBe(cluster.holder.id);
      await cluster.holder.powerLoss();
      await sessions.assertSurvival();
    },
    addServers,
  ));

it('P13: with nexthop_compat_mode off, the next hops are compared', () => {
  const lines = [
    `nexthop add id 1 via ${plan.hostB} dev eth0`,
    'nexthop add id 2 via 10.77.0.99 dev eth2',
    'nexthop add id 9 group 1',
    'route add default nhid 9',
  ];
  return withCluster(
    gatewaySite({ lines, sysctls: { 'net.ipv4.nexthop_compat_mode': 0 } }),
    async (cluster) => {
      await cluster.openSessions({ host: remote.plain, sessions: 5 });
      await waitChecked(cluster);
      await expectCalm(cluster, 5_000);
      await cluster.firewalls[1].namespace.ip(['nexthop replace id 9 group 2']);
      await expectNamed(cluster, cluster.firewalls[1], /via 10.77.0.99 on eth2/);
    },
    addServers,
  );
});

it('P13: an ip rule for ESP is tried', () => {
  const rule = 'ipproto esp lookup 100';
  const lines = [
    defaultRoute,
    `route add ${remote.plain} via ${secondGateway} table 100`,
    `rule add ${rule}`,
  ];
  return withCluster(
    gatewaySite({ lines }),
    async (cluster) => {
      const [master, standby] = cluster.firewalls;
      await cluster.openSessions({ host: remote.plain, sessions: 5 });
      const flow = `-I -p 50 -s ${plan.hostA} -d ${remote.plain} -u SEEN_REPLY,ASSURED -t 600`;
      await master.namespace.exec('conntrack', flow.split(' '));
      await waitChecked(cluster);
      await expectCalm(cluster, 5_000);
      await standby.namespace.ip([`rule del ${rule}`]);
      await expectNamed(cluster, standby, /ip rule for table 100/);
    },
    addSecondGateway,
  );
});
