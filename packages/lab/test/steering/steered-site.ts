import { RoutedSite, waitOwners } from '../../src/index.ts';
import { addresses, serveOn, trafficOf } from '../support/many-hosts.ts';
import { withMachines } from '../support/with-cluster.ts';

export const ipv4 = addresses('198.51.100.', 25);
export const ipv6 = addresses('2001:db8:2::', 15);
export const servers = [...ipv4, ...ipv6];

const both = (icmp) => [
  `-A FORWARD -i eth1 -p ${icmp} -m state --state NEW,ESTABLISHED,RELATED -j ACCEPT`,
  '-A FORWARD -i eth1 -m state --state RELATED -j ACCEPT',
  '-A FORWARD -m conntrack --ctstate DNAT -j ACCEPT',
  '-t raw -A PREROUTING -i eth1 -p tcp --dport 21 -j CT --helper ftp',
  '-t raw -A PREROUTING -i eth1 -p udp --dport 69 -j CT --helper tftp',
];

/** Firewalls that steer between BIRD routers, and a server with many addresses. */
export function withSteeredSite(
  { firewalls, snat = true, mode = 'async', sections = {} },
  scenario,
) {
  const options = { firewalls, snat, config: 'bird-ecmp', steering: true } as const;
  const base = RoutedSite.clusterOptions(options);
  const dnat = '-t nat -A PREROUTING -i eth0 -d 10.1.255.2 -j DNAT --to 10.1.0.2';
  const rules = {
    ipv6: true,
    extra: [...base.rules.extra, ...both('icmp'), dnat],
    extra6: [...base.rules.extra6, ...both('icmpv6')],
  };
  const own = {
    rules,
    tls: true,
    replicationModes: { default: mode },
    sections: { ...base.sections, ...sections },
  };
  return withMachines({ ...base, ...own }, async (cluster) => {
    const site = await RoutedSite.start(cluster, options);
    await serveOn(site.hosts.b, servers);
    await site.waitRoutes(cluster.firewalls);
    await waitOwners(cluster, cluster.firewalls);
    const client = trafficOf(site.hosts.a);
    // The routers resolve their neighbors.
    await client('query', servers, 100, 2 * servers.length);
    await scenario(site, client);
  });
}
