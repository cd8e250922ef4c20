import type { NodeStatus } from '@raftwall/replicator';
import { expect, it } from 'vitest';
import { type Cluster, type Firewall, plan } from '../../src/index.ts';
import { withCluster } from '../support/with-cluster.ts';

const soon = { timeout: 12_000, interval: 200 };
const seed = 'net.ipv4.fib_multipath_hash_seed';

/** A second uplink with its own NAT address, and one default route over both. */
async function addUplink({ firewalls }: Cluster): Promise<void> {
  for (const { namespace, index } of firewalls) {
    const input = `ip link add wan2 up type veth peer name isp2; ip link set isp2 up
      ip address add 198.51.100.${10 + index}/24 dev wan2
      iptables -t nat -A POSTROUTING -o eth0 -j SNAT --to ${plan.virtualRight}
      iptables -t nat -A POSTROUTING -o wan2 -j SNAT --to 198.51.100.100
      ip route add default nexthop via ${plan.hostB} nexthop via 198.51.100.1`;
    await namespace.exec('sh', ['-e'], { input });
  }
}

/** The uplinks that a kernel chooses for the packets of one client to 32 servers. */
async function uplinksOf({ namespace }: Firewall): Promise<string[]> {
  const input = Array.from(
    { length: 32 },
    (_, at) => `route get 203.0.113.${at + 1} from ${plan.hostA} iif eth1\n`,
  ).join('');
  return (await namespace.exec('ip', ['-batch', '-'], { input })).match(/(?<= dev )\S+/g)!;
}

async function expectProblems({ firewalls }: Cluster, ...patterns: RegExp[]): Promise<void> {
  const read = async ({ raftwall }: Firewall) => {
    const { health }: NodeStatus = JSON.parse(await raftwall.read('/v1/status'));
    return [health.sessionsSafe, ...health.problems.map((it) => `${it.code}: ${it.message}`)];
  };
  const expected = [patterns.length === 0, ...patterns.map((it) => expect.stringMatching(it))];
  await Promise.all(firewalls.map((it) => expect.poll(() => read(it), soon).toEqual(expected)));
}

it('M4: a multipath route with NAT is a risk until the kernels choose the same uplinks', () =>
  withCluster(
    { firewalls: 2 },
    async (cluster) => {
      const [fw1, fw2] = cluster.firewalls as [Firewall, Firewall];
      await expectProblems(cluster, /^multipath-nat: .*0\.0\.0\.0\/0.* is 0 on fw1 and fw2/);
      await fw1.namespace.sysctl({ [seed]: 1 });
      await fw2.namespace.sysctl({ [seed]: 2 });
      expect(await uplinksOf(fw2)).not.toEqual(await uplinksOf(fw1));
      await expectProblems(cluster, /^multipath-nat: .*fw1 has 1; fw2 has 2/);
      await fw2.namespace.sysctl({ [seed]: 1 });
      expect(await uplinksOf(fw2)).toEqual(await uplinksOf(fw1));
      await expectProblems(cluster);
    },
    addUplink,
  ));
