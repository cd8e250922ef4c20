import type { Cluster, Firewall } from '../../src/index.ts';
import { LineProcess } from '../support/line-process.ts';

/** Each zone has a client and a server. They stand for routers, and answer for all addresses of their networks. */
export const zones = {
  lan: { device: 'eth1', 4: '192.168.0.', 6: 'fd00:a::', client: 0, server: 1 },
  wan: { device: 'eth0', 4: '192.168.1.', 6: 'fd00:b::', client: 2, server: 3 },
  dmz: { device: 'dmz0', 4: '192.168.2.', 6: 'fd00:c::', client: 4, server: 5 },
};
/** Networks without a host: one that is only routed to the firewalls, and one on their loopback interfaces. */
export const [ROUTED, SHARED] = [6, 7];

export const addressIn = (family, network, subnet, host) =>
  family === 4 ? `10.10${network}.${subnet}.${host}` : `fd1${network}:${subnet}::${host}`;
export const vipOf = (family, zone) => `${zones[zone][family]}100`;

const networkOf = (family, network) =>
  family === 4 ? `10.10${network}.0.0/16` : `fd1${network}::/16`;
const onLink = (zone, host, device) => [
  `address add ${zone[4]}${host}/24 dev ${device}`,
  `address add ${zone[6]}${host}/64 dev ${device} nodad`,
];
const each = (line) => [4, 6].flatMap(line);
const places = Object.values(zones).flatMap((zone) =>
  [zone.client, zone.server].map((network) => ({ zone, network })),
);

const HOST_SYSCTLS = {
  'net.ipv6.ip_nonlocal_bind': 1,
  'net.ipv6.conf.default.accept_dad': 0,
  'net.ipv6.conf.default.accept_redirects': 0,
  'net.ipv4.conf.all.arp_announce': 2,
  'net.ipv4.fib_multipath_hash_policy': 3,
  'net.ipv6.fib_multipath_hash_policy': 3,
};

async function plugFirewall({ namespace, index, id }, wires, { isBridged }) {
  const port = isBridged ? 'port0' : 'dmz0';
  await wires.ip([
    `link add ${id} up master dmz type veth peer name ${port} netns ${namespace.name}`,
  ]);
  const bridge = [
    `link add dmz0 address 02:00:00:00:02:0${index} up type bridge forward_delay 0 mcast_snooping 0 nf_call_iptables 1 nf_call_ip6tables 1`,
    'link set port0 master dmz0',
  ];
  await namespace.ip([
    `link set ${port} up`,
    ...(isBridged ? bridge : []),
    ...onLink(zones.dmz, 10 + index, 'dmz0'),
    ...each((family) => [
      `route add default via ${zones.wan[family]}3`,
      `address add ${addressIn(family, SHARED, 1, 1)} dev lo`,
      ...places.map(
        ({ zone, network }) =>
          `route add ${networkOf(family, network)} via ${zone[family]}5${network}`,
      ),
    ]),
  ]);
}

/** The plain firewall has no keepalived. */
export async function addVips({ namespace }: Firewall): Promise<void> {
  await namespace.ip(
    ['lan', 'wan'].flatMap((zone) =>
      [4, 6].map((it) => `address add ${vipOf(it, zone)} dev ${zones[zone].device}`),
    ),
  );
}

/** Adds the DMZ and the six hosts to a cluster. */
export async function addZones(cluster: Cluster, layout) {
  const wires = await cluster.addMachine('dmz');
  await wires.exec('sysctl', [
    '-qew',
    ...['ip', 'ip6'].map((it) => `net.bridge.bridge-nf-call-${it}tables=0`),
  ]);
  await wires.ip(['link add dmz up type bridge forward_delay 0 mcast_snooping 0']);
  await Promise.all(cluster.firewalls.map((it) => plugFirewall(it, wires, layout)));
  const neighbors = { eth1: cluster.topology.hostA, eth0: cluster.topology.hostB };
  const addHost = async ({ zone, network }) => {
    const host = await cluster.addMachine(`host${network}`);
    // The kernel sorts the two ends before it hashes, unless the fields are chosen.
    const fields = [4, 6].map((it) => [
      `net.ipv${it}.fib_multipath_hash_fields`,
      network % 2 ? 0x33 : 0x37,
    ]);
    await host.sysctl({ ...HOST_SYSCTLS, ...Object.fromEntries(fields) });
    await (neighbors[zone.device]?.ip([
      `link add link eth0 name up0 netns ${host.name} type macvlan mode bridge`,
    ]) ??
      wires.ip([
        `link add host${network} up master dmz type veth peer name up0 netns ${host.name}`,
      ]));
    await host.ip([
      'link set up0 up',
      ...onLink(zone, 50 + network, 'up0'),
      ...each((family) => `route add local ${networkOf(family, network)} dev lo`),
    ]);
    return { zone, host, process: new LineProcess(host, 'probes', []) };
  };
  const hosts = await Promise.all(places.map(addHost));
  /** Each host gets the items with its number in the field `role`. @returns the results by name */
  const ask = async (command, items = [], role = 'clientHost') => {
    const results = hosts.map(({ process }, at) =>
      process.ask(JSON.stringify([command, items.filter((it) => it[role] === at)])),
    );
    return Object.fromEntries((await Promise.all(results)).flat());
  };
  return {
    wires,
    serve: (probes) =>
      ask(
        'serve',
        [...new Map(probes.map((it) => [`${it.server} ${it.port}`, it])).values()],
        'serverHost',
      ),
    open: (probes) => ask('open', probes),
    resume: () => ask('resume'),
    /** With ECMP, or through the VIPs in the zones that have one. */
    routeOver: (firewalls) =>
      Promise.all(
        hosts.map(({ zone, host }) => {
          const ends =
            layout.usesVips && zone !== zones.dmz ? [100] : firewalls.map((it) => 10 + it.index);
          const hops = (family) => ends.map((it) => `nexthop via ${zone[family]}${it}`).join(' ');
          return host.ip(
            each((it) => `route replace ${it === 4 ? '0.0.0.0' : '::'}/0 ${hops(it)}`),
          );
        }),
      ),
  };
}
