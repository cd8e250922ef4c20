import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect } from 'vitest';
import { plan, type Traffic } from '../../src/index.ts';
import { waitNoRisk, waitUnproven } from '../support/verdict.ts';
import { sharedCluster } from '../support/with-cluster.ts';
import {
  addServers,
  expectCalm,
  expectHandOver,
  framesFrom,
  gatewaySite,
  moveTo,
  remote,
  statesOn,
  waitChecked,
  withPublicVip,
} from './gateway-site.ts';

const withoutAddress = 'address flush dev eth0';
const lan = { eth1: 'works' };

describe.each([
  ['P10: only the MASTER has an address on the WAN', () => [withoutAddress]],
  [
    'P1: both firewalls have the same MAC address on the WAN',
    (index) => [
      withoutAddress,
      'link set eth0 address 02:00:00:00:00:99',
      `address add 10.99.0.${index}/24 dev eth0`,
    ],
  ],
])('%s', (_, lines) => {
  let sessions: Traffic;
  const site = gatewaySite({
    lines,
    edit: withPublicVip,
    priorities: [110, 100],
    sysctls: { 'net.ipv6.conf.eth0.disable_ipv6': 1 },
  });
  const step = sharedCluster(site, async (cluster) => {
    await addServers(cluster);
    await cluster.start();
    sessions = await cluster.openSessions({ host: remote.plain, echoPort: 7_001, sessions: 10 });
  });

  step('the standby sends nothing, and no incoming packet is lost', async (cluster) => {
    await waitChecked(cluster, lan, waitUnproven);
    const [master, standby] = cluster.firewalls;
    const [frames, pings] = await Promise.all([
      framesFrom(standby, 'eth0', { seconds: 7, filter: '' }),
      cluster.topology.hostB.exec('ping', ['-qc', '300', '-i', '0.02', plan.virtualRight]),
    ]);
    expect(frames).toEqual([]);
    expect(pings).toMatch(/ 300 received/);
    expect((await statesOn(master)).eth0).toBe('works');
    expect((await statesOn(standby)).eth0).toBe('untested');
  });

  step('nothing moves while the gateway is down', async (cluster) => {
    const { switch: wires } = cluster.topology;
    await expectCalm(cluster, 8_000, () => wires.ip(['link set host-right nomaster']));
    await wires.ip(['link set host-right master right']);
    await sessions.assertSurvival(60_000);
  });

  step(
    "the traffic leaves the MASTER's dead port, which fails until it is repaired",
    async (cluster) => {
      const [master, standby] = cluster.firewalls;
      await expectHandOver(cluster, { host: remote.plain, states: lan, waitVerdict: waitUnproven });
      await sleep(3_000);
      expect((await statesOn(master)).eth0).toBe('fails');
      await cluster.topology.setBlocked(1, false, ['right']);
      await waitChecked(cluster, lan, waitNoRisk);
      expect(cluster.holder).toBe(standby);
    },
  );

  step("a takeover with traffic has proven the standby's interface", async (cluster) => {
    const [first, second] = cluster.firewalls;
    await moveTo(cluster, first, sessions);
    await expect.poll(() => statesOn(second)).toEqual({ eth0: 'works', eth1: 'works' });
  });
});
