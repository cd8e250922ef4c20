import { type Cluster, type Firewall, firewallAddresses, plan } from '../../src/index.ts';

/** Sends A's packets through one firewall, and B's through another or the same. */
export async function route(
  { topology }: Cluster,
  out: Firewall,
  back: Firewall,
  family?: 4 | 6,
): Promise<void> {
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
