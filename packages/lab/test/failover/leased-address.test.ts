import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { conntrackView, type Firewall, plan } from '../../src/index.ts';
import { gatewaySite } from '../reach/gateway-site.ts';
import { withCluster } from '../support/with-cluster.ts';

const [SERVER, LEASE, OTHER_LEASE] = ['203.0.113.1', '203.0.113.7', '203.0.113.8'];
const SESSIONS = 50;
/** A notify script starts such a site's DHCP client. Without one, the standbys' missing route is an error. The test adds the leases itself. */
const site = gatewaySite({
  lines: [],
  rule: `-I POSTROUTING -t nat -d ${SERVER} -o eth0 -j MASQUERADE`,
  edit: (conf) => conf.replace('interface eth0', '$&\n  notify_master "/usr/bin/sleep 0"'),
});

async function leasedFlows({ namespace }: Firewall): Promise<number> {
  const flows = await conntrackView(namespace, { source: plan.hostA });
  return flows.filter((it) => it.includes(`dst=${LEASE} `)).length;
}

it('masqueraded sessions wait for a WAN address that comes 12 s after a crash, and are deleted when another one comes', () =>
  withCluster({ ...site, firewalls: 3 }, async (cluster) => {
    const { hostB: b } = cluster.topology;
    const lease = async ({ namespace }: Firewall, address: string) => {
      await namespace.ip([`address add ${address}/24 dev eth0`]);
      await b.ip([`neighbor flush to ${address}`]);
    };
    await b.ip([`address add ${SERVER}/24 dev eth0`]);
    const first = cluster.holder!;
    await lease(first, LEASE);
    const traffic = await cluster.openSessions({ sessions: 0, host: SERVER });
    await traffic.openIdle(100, SESSIONS);
    const counts = () => Promise.all(cluster.powered.map(leasedFlows));
    await expect.poll(counts, { timeout: 5_000 }).toEqual([SESSIONS, SESSIONS, SESSIONS]);
    await sleep(500);

    await first.powerLoss();
    await sleep(12_000);
    const second = await cluster.waitActive();
    await lease(second, LEASE);
    expect(await traffic.probe()).toMatchObject({ established: SESSIONS, dead: 0 });

    await traffic.openIdle(100, SESSIONS);
    await sleep(1_000);
    const third = cluster.powered.find((it) => it !== second)!;
    await second.raftwall.command(['transfer', third.id]);
    await second.namespace.ip([`address del ${LEASE}/24 dev eth0`]);
    expect(await leasedFlows(third)).toBeGreaterThanOrEqual(SESSIONS);
    await lease(third, OTHER_LEASE);
    await expect.poll(counts, { timeout: 10_000 }).toEqual([0, 0]);
  }));
