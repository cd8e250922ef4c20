import { expect, it } from 'vitest';
import { type Firewall, plan } from '../../src/index.ts';
import { LineProcess } from '../support/line-process.ts';
import { route } from '../support/routes.ts';
import { withCluster } from '../support/with-cluster.ts';

const LOOKUPS = 200;
const options = {
  rules: { extra: ['-A FORWARD -i eth1 -p udp -j ACCEPT'] },
  replicationModes: { asymmetric: true },
};

async function droppedBy({ namespace }: Firewall): Promise<number> {
  const saved = await namespace.exec('iptables-save', ['-c', '-t', 'filter']);
  return Number(/:FORWARD DROP \[(\d+)/.exec(saved)?.[1]);
}

it('P2 on asymmetric paths, no query is lost while the rules drop 20,000 UDP packets a second', () =>
  withCluster(options, async (cluster) => {
    const [fw1, fw2] = cluster.firewalls as [Firewall, Firewall];
    const { hostA, hostB } = cluster.topology;
    await route(cluster, fw1, fw2);
    await new LineProcess(hostB, 'resolver', ['53']).line();
    const client = new LineProcess(hostA, 'resolver', ['53', plan.hostB]);
    expect(await client.ask('1')).toBe(1);
    // From 500 ports to 1,000 ports.
    const flood = new LineProcess(
      hostB,
      'udp-storm',
      `send 30000 1000 ${plan.virtualRight} 500 20000`.split(' '),
    );
    await expect.poll(() => droppedBy(fw2), { interval: 250 }).toBeGreaterThan(40_000);
    expect(await client.ask(`${LOOKUPS}`)).toBe(LOOKUPS);
    flood.close();
  }));
