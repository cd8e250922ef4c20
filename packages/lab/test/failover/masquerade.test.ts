import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import {
  type Cluster,
  conntrackView,
  type Firewall,
  firewallAddresses,
  plan,
  waitFor,
} from '../../src/index.ts';
import { metricOf } from '../support/metric.ts';
import { Sessions } from '../support/sessions.ts';
import { tablesAgree } from '../support/tables.ts';
import { withCluster } from '../support/with-cluster.ts';

const SESSIONS = 50;
const DROP_INVALID =
  'table inet own { chain input { type filter hook input priority 0; meta l4proto tcp ct state invalid drop; }; }';
const DESTROYED = 'raftwall_capture_events_total{kind="destroy"}';

/** How MASQUERADE is made to choose the virtual address of one family. */
const FAMILIES = [
  {
    name: 'IPv4',
    host: plan.hostB,
    source: plan.hostA,
    virtual: plan.virtualRight,
    prefixLength: 24,
    rules: { extra: [`-I POSTROUTING -t nat -s ${plan.hostA} -o eth0 -j MASQUERADE`] },
    // The own address is beside no network, so that the virtual one is the first that reaches B.
    own: (index: number) => {
      const { right } = firewallAddresses(index);
      return [
        `address del ${right}/24 dev eth0`,
        `address add ${right}/32 dev eth0`,
        'route add 192.168.1.0/24 dev eth0',
      ];
    },
  },
  {
    name: 'IPv6',
    host: plan.hostB6,
    source: plan.hostA6,
    virtual: plan.virtualRight6,
    prefixLength: 64,
    rules: {
      ipv6: true,
      extra6: [`-I POSTROUTING -t nat -s ${plan.hostA6} -o eth0 -j MASQUERADE`],
    },
    // A deprecated address is the last to be chosen.
    own: (index: number) => [
      `address change ${firewallAddresses(index).right6}/64 dev eth0 preferred_lft 0`,
    ],
  },
];

/** Makes the own addresses of all firewalls the last choice of MASQUERADE. */
const preparation = (own: (index: number) => string[]) => async (cluster: Cluster) => {
  for (const { index, namespace } of cluster.firewalls) await namespace.ip(own(index));
};

/** No session was cut, and the tables are equal. @returns the active node */
async function surviveOne(cluster: Cluster, sessions: Sessions, source: string): Promise<Firewall> {
  await sessions.mark();
  const [report, ssh] = await Promise.all([sessions.traffic.settle(), sessions.ssh.settle()]);
  expect(report).toMatchObject({ survived: report.sessions, faults: {}, silent: 0 });
  expect(ssh).toMatchObject({ survived: true, fault: null });
  const active = await cluster.waitActive();
  await tablesAgree(cluster, { source });
  return active;
}

it.each(FAMILIES)(
  'K6 MASQUERADE over the virtual address, $name: a planned switchover, the address removed by hand, the interface down',
  async ({ host, source, virtual, prefixLength, rules, own }) => {
    const scenario = async (cluster: Cluster) => {
      const first = cluster.holder!;
      const sessions = await Sessions.open(cluster, { sessions: SESSIONS, host });
      const flows = await conntrackView(first.namespace, { source });
      expect(flows.filter((flow) => flow.includes(`dst=${virtual}`)).length).toBeGreaterThanOrEqual(
        SESSIONS,
      );

      await tablesAgree(cluster, { source });
      const second = cluster.firewalls.find((firewall) => firewall !== first)!;
      const before = await metricOf(first, DESTROYED);
      await first.raftwall.command(['transfer', second.id]);
      // Only the kernel that has masqueraded a flow itself ends it with the address.
      await waitFor('the kernel that has lost the address has ended its flows', async () =>
        (await metricOf(first, DESTROYED)) - before >= SESSIONS ? true : null,
      );
      expect(await surviveOne(cluster, sessions, source)).toBe(second);

      await second.namespace.ip([`address del ${virtual}/${prefixLength} dev eth0`]);
      await waitFor('keepalived has brought the address back, there or elsewhere', async () => {
        const all = await Promise.all(
          cluster.firewalls.map(({ namespace }) => namespace.exec('ip', ['address', 'show'])),
        );
        return all.filter((text) => text.includes(`${virtual}/`)).length === 1 ? true : null;
      });
      const third = await surviveOne(cluster, sessions, source);

      await third.namespace.ip(['link set eth0 down']);
      await cluster.waitTakeover(third);
      const fourth = await surviveOne(cluster, sessions, source);
      expect(fourth).not.toBe(third);
      await sessions.close();
    };
    await withCluster({ rules }, scenario, preparation(own));
  },
);

it.each(FAMILIES.flatMap((family) => [false, true].map((isPaused) => ({ ...family, isPaused }))))(
  'K6 MASQUERADE over a VIP that returns before keepalived reports its loss, $name, raftwalld paused: $isPaused',
  async ({ host, source, virtual, prefixLength, rules, own, isPaused }) => {
    const scenario = async (cluster: Cluster) => {
      const master = cluster.holder!;
      // Until a destroyed flow is restored, the server's packets end on the VIP. Without the manual's rule, the firewall resets the connection.
      for (const { namespace } of cluster.firewalls) await namespace.exec('nft', [DROP_INVALID]);
      const sessions = await Sessions.open(cluster, { sessions: SESSIONS, host });
      // Their server also sends unasked.
      const targets = [{ host, port: plan.arrivalsPort }];
      const talkers = await cluster.keepOpening({ targets, perSecond: 100 });
      await sleep(2_000);
      const replicatedUntilMs = Date.now() - 500;
      const before = await metricOf(master, DESTROYED);
      const address = `${virtual}/${prefixLength} dev eth0`;
      for (const { keepalived } of cluster.firewalls) keepalived.signal('SIGSTOP');
      // A paused daemon receives the address events and the DESTROY events together, in any order.
      if (isPaused) master.raftwall.signal('SIGSTOP');
      await master.namespace.ip([`address del ${address}`, `address add ${address} nodad`]);
      if (isPaused) master.raftwall.signal('SIGCONT');
      await waitFor('the kernel has destroyed the flows', async () =>
        (await metricOf(master, DESTROYED)) - before >= SESSIONS ? true : null,
      );
      const { dead } = await talkers.settle(5_000);
      expect(dead.filter((it) => it.establishedAtMs < replicatedUntilMs)).toEqual([]);
      // A connection that opened without the VIP has NAT to the firewall's own address, and is not replicated.
      const ownAddress = firewallAddresses(master.index)[host.includes(':') ? 'right6' : 'right'];
      await master.namespace
        .exec('conntrack', [
          '-D',
          '-p',
          'tcp',
          '--dport',
          `${plan.arrivalsPort}`,
          '--reply-dst',
          ownAddress,
        ])
        .catch(() => 'There was none.');
      expect(await surviveOne(cluster, sessions, source)).toBe(master);
      for (const { keepalived } of cluster.firewalls) keepalived.signal('SIGCONT');
      await sessions.close();
    };
    await withCluster({ rules }, scenario, preparation(own));
  },
);
