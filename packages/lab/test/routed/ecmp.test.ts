import { expect, it } from 'vitest';
import { type Firewall, type RoutedSite, routedPlan } from '../../src/index.ts';
import { clientOf } from '../support/admin-client.ts';
import { keepPacketOrder } from '../support/packet-order.ts';
import {
  activeOf,
  admitNoNewFlows,
  expectAgreement,
  flowsOf,
  Sessions,
  without,
  withSite,
} from './routed-sessions.ts';

const counts = { tcp: 1_000, udp: 200 };
const FLOWS = counts.tcp + counts.udp;
/** Flows expire during the test. A TIME_WAIT that is made of two kernels' states keeps the timeout of one of them. */
const sysctls = {
  'net.netfilter.nf_conntrack_udp_timeout': 10,
  'net.netfilter.nf_conntrack_udp_timeout_stream': 10,
  'net.netfilter.nf_conntrack_tcp_timeout_fin_wait': 15,
  'net.netfilter.nf_conntrack_tcp_timeout_close_wait': 15,
  'net.netfilter.nf_conntrack_tcp_timeout_last_ack': 15,
  'net.netfilter.nf_conntrack_tcp_timeout_time_wait': 15,
};

/** With independent hashes, each of N firewalls sees 1/N of the flows in each direction, and 1/N of all flows return the way they went. */
async function expectIndependentPaths(site: RoutedSite): Promise<void> {
  const all = await Promise.all(site.cluster.firewalls.map((it) => site.takePaths(it)));
  const share = FLOWS / all.length;
  for (const direction of ['out', 'back'] as const) {
    const sizes = all.map((paths) => paths[direction].size);
    expect(sizes.reduce((sum, size) => sum + size)).toBe(FLOWS);
    expect(Math.min(...sizes)).toBeGreaterThan(0.7 * share);
  }
  const symmetric = all.flatMap(({ out, back }) => [...out].filter((flow) => back.has(flow)));
  expect(symmetric.length).toBeLessThan(1.3 * share);
  site.cluster.timeline.note(`${FLOWS - symmetric.length} of ${FLOWS} flows are asymmetric`);
}

/** Connections in which both ends have sent FIN. The last ACK causes no event in a kernel that has missed the second FIN. */
async function closedCountOf(firewall: Firewall): Promise<number> {
  return (await flowsOf(firewall)).filter((it) => /^tcp (TIME_WAIT|LAST_ACK) /.test(it)).length;
}

it.each([
  { firewalls: 3, snat: false, loser: 'active' },
  { firewalls: 3, snat: true, loser: 'standby' },
  { firewalls: 5, snat: false, loser: 'standby' },
  { firewalls: 5, snat: true, loser: 'active' },
])(
  '$firewalls firewalls, SNAT $snat: sessions open without a retransmission, and outlive power loss of the $loser, its return and a drain',
  ({ firewalls, snat, loser }) =>
    withSite({ firewalls, snat, sysctls, config: 'bird-ecmp' }, async (site) => {
      const all = site.cluster.firewalls;
      const choose = async (isActive: boolean) =>
        isActive ? activeOf(site) : without(all, await activeOf(site))[0]!;
      await site.waitRoutes(all);
      const sessions = await Sessions.open(site, counts);
      await sessions.expectAllGoOn();
      expect(await sessions.losses()).toEqual({ retransmitted: 0, unanswered: 0 });
      expect(await site.cluster.invalidPackets()).toBe(0);
      await expectIndependentPaths(site);
      await Promise.all(all.map(admitNoNewFlows));

      const lost = await choose(loser === 'active');
      await lost.powerLoss();
      await site.waitRoutes(without(all, lost));
      await sessions.expectAllGoOn();
      const before = await sessions.losses();

      await site.reboot(lost, () => admitNoNewFlows(lost));
      await site.waitRoutes(all);
      await sessions.expectAllGoOn();
      expect((await site.takePaths(lost)).out.size).toBeGreaterThan(0);

      const drained = await choose(loser !== 'active');
      await clientOf(drained).drain();
      await site.takePaths(drained);
      await site.waitRoutes(without(all, drained));
      await sessions.expectAllGoOn();
      expect(await site.takePaths(drained)).toEqual({ out: new Set(), back: new Set() });
      await drained.raftwall.command(['undrain']);
      await site.waitRoutes(all);
      await sessions.expectAllGoOn();
      // Neither the return nor the drain has cost a packet.
      expect(await sessions.losses()).toEqual(before);

      const flows = await expectAgreement(site, FLOWS);
      const hasNat = (flow: string) => routedPlan.nat.some((it) => flow.includes(`dst=${it} `));
      expect(flows.filter(hasNat)).toHaveLength(snat ? FLOWS : 0);
      await keepPacketOrder(site.cluster.topology.hostB, 'eth1');
      await sessions.close();
      await expect
        .poll(() => Promise.all(all.map(closedCountOf)), { interval: 500, timeout: 8_000 })
        .toEqual(all.map(() => counts.tcp));
      await expectAgreement(site, 0);
    }),
);
