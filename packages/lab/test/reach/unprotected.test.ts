import { once } from 'node:events';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { type Cluster, plan, Traffic, waitFor } from '../../src/index.ts';
import { waitGreen } from '../support/verdict.ts';
import { withCluster } from '../support/with-cluster.ts';

function loadRules({ firewalls }: Cluster, input: string) {
  return Promise.all(firewalls.map((it) => it.namespace.exec('nft', ['-f', '-'], { input })));
}

/** Ten sessions are protected. The others are unprotected in every view, for these reasons. */
async function expectUnprotected({ firewalls }: Cluster, byReason: Record<string, number>) {
  const { raftwall } = firewalls[1];
  const unprotected = Object.values(byReason).reduce((sum, flows) => sum + flows);
  const { health } = await waitFor('the flows are counted', async () => {
    const status = await raftwall.status();
    expect(status.coverage).toMatchObject({
      unreplicated: byReason,
      sessions: { protected: 10, unproven: 0, unprotected },
    });
    return status;
  });
  expect(health).toMatchObject({ sessionsSafe: false, protection: 'unprotected' });
  const query = ['--src', plan.hostA, '--state', 'ESTABLISHED', '--limit', '100'];
  const { flows } = JSON.parse(await raftwall.command(['explain', '--json', ...query]));
  const answers = {};
  for (const { survives, reason } of flows) {
    const answer = survives ? 'yes' : reason;
    answers[answer] = (answers[answer] ?? 0) + 1;
  }
  expect(answers).toEqual({ yes: 10, ...byReason });
  console.log(await raftwall.command(['status']));
}

const proxyRules = `table ip proxy {
  chain divert { type filter hook prerouting priority mangle;
    iifname eth1 tcp dport 7001 tproxy to :3129 meta mark set 1; }
  chain turn { type nat hook prerouting priority dstnat - 1;
    iifname eth1 tcp dport 7002 redirect to :3128; }
}`;

it.concurrent('M5: sessions of TPROXY, of REDIRECT and of a socket on the VIP are unprotected', () =>
  withCluster(
    { firewalls: 2 },
    async (cluster) => {
      const { namespace } = cluster.holder;
      const toMaster = { a: cluster.hosts.a, b: namespace };
      const script = join(import.meta.dirname, '../support/transparent-server.mjs');
      await once(namespace.spawn(process.execPath, [script, '3129']).stdout, 'data');
      await cluster.openSessions({ sessions: 10 });
      await waitGreen(cluster);
      await cluster.openSessions({ sessions: 11, echoPort: 7_001 });
      await Traffic.open(toMaster, { sessions: 12, port: 7_002, echoPort: 3_128 });
      await Traffic.open(toMaster, { sessions: 13, host: plan.virtualLeft, echoPort: 7_003 });
      await expectUnprotected(cluster, { proxied: 23, 'ends-on-vip': 13 });
    },
    async (cluster) => {
      await loadRules(cluster, proxyRules);
      for (const { namespace } of cluster.firewalls)
        await namespace.ip([
          'rule add fwmark 1 lookup 100',
          'route add local default dev lo table 100',
        ]);
    },
  ));

const policyRules = `table ip policies {
  ct timeout long { protocol tcp; l3proto ip; policy = { established: 86400 }; }
  ct timeout short { protocol tcp; l3proto ip; policy = { established: 60 }; }
  chain assign { type filter hook prerouting priority -199;
    tcp dport 7001 ct timeout set "long"; tcp dport 7002 ct timeout set "short"; }
}`;

it.concurrent('M6: sessions whose timeout policy is longer than the default are unprotected', () =>
  withCluster(
    { firewalls: 2, sysctls: { 'net.netfilter.nf_conntrack_tcp_timeout_established': 600 } },
    async (cluster) => {
      await cluster.openSessions({ sessions: 5 });
      await cluster.openSessions({ sessions: 5, echoPort: 7_002 });
      await waitGreen(cluster);
      await cluster.openSessions({ sessions: 11, echoPort: 7_001, intervalMs: 5_000 });
      await expectUnprotected(cluster, { 'timeout-policy': 11 });
    },
    (cluster) => loadRules(cluster, policyRules),
  ));
