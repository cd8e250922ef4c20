import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'vitest';
import { type Cluster, conntrackView, type Firewall, plan, type Traffic } from '../../src/index.ts';
import { metricOf } from '../support/metric.ts';
import { sharedCluster } from '../support/with-cluster.ts';

const [SYNC, DELAYED, NONE] = [7001, 7002, 7003];
const AFTER_MS = 1500;

const test = sharedCluster({
  replicationModes: {
    rules: [
      { match: { protocols: ['tcp'], ports: [SYNC] }, mode: 'sync' },
      { match: { ports: [DELAYED] }, mode: 'delayed', afterMs: AFTER_MS },
      { match: { ports: [NONE] }, mode: 'none' },
    ],
    // Test machines are busy.
    syncDeadlineMs: 2000,
  },
});

function open(cluster: Cluster, echoPort: number, sessions = 0): Promise<Traffic> {
  return cluster.openSessions({ echoPort, sessions });
}

async function flowsTo({ namespace }: Firewall, port: number): Promise<number> {
  return (await conntrackView(namespace)).filter((it) => it.includes(` dport=${port} `)).length;
}

async function syncCounts({ raftwall }: Firewall) {
  const { protected: held, unprotected } = (await raftwall.status()).sync!;
  return { held, unprotected: Object.values(unprotected).reduce((sum, count) => sum + count) };
}

test('none replicates nothing, delayed only the flows that last, and neither counts as a fault', async (cluster) => {
  const [active, standby] = cluster.firewalls as [Firewall, Firewall];
  // The active node takes the leadership 3 s after its start. For that moment there is no quorum, and so no coverage.
  await expect
    .poll(async () => (await active.raftwall.status()).role, { timeout: 15_000 })
    .toBe('leader');
  const [none, delayed] = await Promise.all([open(cluster, NONE, 5), open(cluster, DELAYED, 0)]);
  await delayed.visit(100);
  await delayed.openIdle(1000, 10);
  await sleep(AFTER_MS / 3);
  expect(await flowsTo(standby, DELAYED)).toBe(0);
  expect((await delayed.leave()).served).toBeGreaterThan(10);
  await expect.poll(() => flowsTo(standby, DELAYED)).toBe(10);
  await active.raftwall.command(['verify', '--repair']);
  const explained = await active.raftwall.command(['explain', '--dport', `${NONE}`]);
  expect(await flowsTo(standby, DELAYED)).toBe(10);
  expect(await flowsTo(standby, NONE)).toBe(0);
  expect(explained).toContain('The replication mode of the flow is none');
  expect(await metricOf(active, 'raftwall_coverage_ratio')).toBe(1);
  expect(await standby.raftwall.command(['status'])).toContain(
    'would survive a failure now, except those in mode none and new ones in mode delayed.\n',
  );
  expect(await syncCounts(active)).toEqual({ held: 0, unprotected: 0 });
  await Promise.all([none.close(), delayed.close()]);
});

test('the rules of sync come back after a flush, and accept nothing that the operator drops', async (cluster) => {
  const active = cluster.holder!;
  const nft = (command: string) => active.namespace.exec('nft', [command]);
  // The active node would give up the VIPs with its NAT rule.
  const standby = cluster.firewall('fw2');
  await standby.namespace.exec('nft', ['flush ruleset']);
  await standby.reloadRuleset();
  await expect.poll(() => standby.namespace.exec('nft', ['list tables'])).toContain('raftwall');
  await nft('delete table inet raftwall');
  await expect.poll(() => nft('list tables')).toContain('table inet raftwall');
  await nft('flush chain inet raftwall select');
  await expect.poll(() => nft('list chain inet raftwall select')).toContain('goto hold');
  await nft(`add table inet late; add chain inet late out { type filter hook postrouting priority 300; };
    add rule inet late out ip daddr ${plan.hostA} drop`);
  const traffic = await open(cluster, SYNC);
  await traffic.openIdle(100, 5);
  await expect.poll(async () => (await syncCounts(active)).held).toBeGreaterThanOrEqual(5);
  expect((await traffic.probe()).established).toBe(0);
  await nft('delete table inet late');
  await traffic.close();
  // A dropped SYN-ACK leaves its event in the entry. If the next test drew that port, its SYN would deliver the event.
  await active.namespace.exec('conntrack', ['-D', '-p', 'tcp', '--dport', `${SYNC}`]);
});

test('with sync, a power loss amid new connections kills none that the client saw established', async (cluster) => {
  await cluster.waitReady();
  const active = await cluster.waitActive();
  const traffic = await open(cluster, SYNC);
  await traffic.openIdle(500);
  await sleep(1000);
  expect((await syncCounts(active)).unprotected).toBe(0);
  await active.powerLoss();
  await traffic.stopOpening();
  await cluster.waitActive();
  const { established, dead } = await traffic.probe();
  expect(established).toBeGreaterThan(200);
  expect(dead).toBe(0);
  await traffic.close();
});
