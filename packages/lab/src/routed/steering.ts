import { firewallAddresses, plan } from '../address-plan.ts';
import type { Cluster } from '../cluster.ts';
import type { Firewall } from '../firewall.ts';
import { waitFor } from '../wait.ts';

/** The section `steering` of the lab's firewalls. */
export const steeredInterfaces = { outside: ['eth0'], inside: ['eth1'] } as const;

/** Waits until every running daemon steers to exactly these firewalls. */
export async function waitOwners(cluster: Cluster, owners: readonly Firewall[]): Promise<void> {
  const wanted = String(owners.map(({ id }) => id).sort());
  const isSo = async (): Promise<true> => {
    const running = cluster.powered.filter(({ raftwall }) => raftwall.running);
    const all = await Promise.all(running.map(({ raftwall }) => raftwall.status()));
    const found = all.map(({ steering }) =>
      steering?.owners.flatMap((it) => (it.buckets > 0 ? it.id : [])),
    );
    if (found.every((ids) => String(ids) === wanted)) return true;
    throw new Error(`owners: ${JSON.stringify(found)}`);
  };
  await waitFor(`the owners are ${wanted}`, isSo, { intervalMs: 100 });
  cluster.timeline.note(`the owners are ${wanted}`);
}

/** Hosts A and B spread their IPv4 packets over these firewalls, with independent hashes. */
export async function routeOver(
  { topology }: Cluster,
  firewalls: readonly Firewall[],
): Promise<void> {
  const sides = [
    { host: topology.hostA, link: 'left', fields: 0x37, to: ['default'] },
    { host: topology.hostB, link: 'right', fields: 0x33, to: ['default', plan.virtualRight] },
  ] as const;
  for (const { host, link, fields, to } of sides) {
    const hops = firewalls.map(({ index }) => `nexthop via ${firewallAddresses(index)[link]}`);
    await host.sysctl({
      'net.ipv4.fib_multipath_hash_policy': 3,
      'net.ipv4.fib_multipath_hash_fields': fields,
    });
    await host.ip(to.map((it) => `route replace ${it} ${hops.join(' ')}`));
  }
}
