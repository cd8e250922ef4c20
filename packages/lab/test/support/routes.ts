import { ownFeatureLevel } from '../../../replicator/src/log/feature-level.ts';
import { type Cluster, type Firewall, firewallAddresses, plan, waitFor } from '../../src/index.ts';

/**
 * Sends A's packets through one firewall, and B's through another or the same. Like a routing daemon it first waits for the feature level,
 * which a new cluster raises a moment after its members are ready.
 */
export async function route(
  { topology }: Cluster,
  out: Firewall,
  back: Firewall,
  family?: 4 | 6,
): Promise<void> {
  await waitFor('both firewalls have the newest feature level', async () => {
    const both = await Promise.all([out, back].map(({ raftwall }) => raftwall.status()));
    return both.every(({ featureLevel }) => featureLevel === ownFeatureLevel) || null;
  });
  const [there, home] = [firewallAddresses(out.index), firewallAddresses(back.index)];
  const lines = (ipv4: string, ipv6: string): string[] =>
    [...(family === 6 ? [] : [ipv4]), ...(family === 4 ? [] : [ipv6])].map(
      (it) => `route replace ${it}`,
    );
  await Promise.all([
    topology.hostA.ip(
      lines(`${plan.hostB} via ${there.left}`, `${plan.hostB6} via ${there.left6}`),
    ),
    topology.hostB.ip(
      lines(`${plan.virtualRight} via ${home.right}`, `${plan.virtualRight6} via ${home.right6}`),
    ),
  ]);
}
