import { X509Certificate } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { BlockList } from 'node:net';
import { type NetworkInterfaceInfo, networkInterfaces } from 'node:os';
import { hasAddress, isLinkLocal, isWildcard } from '../config/ip.ts';
import { endpointOf } from '../config/net-fields.ts';
import type { DaemonConfig } from '../config/options.ts';
import { SetupRefusal } from '../setup/exchange.ts';

/** What decides which of a firewall's addresses other hosts are likely to reach. */
export interface Networks {
  readonly interfaces: NodeJS.Dict<readonly NetworkInterfaceInfo[]>;
  readonly vips: readonly string[];
  /** This node's addresses on the member links. */
  readonly memberHosts: readonly string[];
  /** The interfaces that have a default route. */
  readonly uplinks: readonly string[];
}

/** The networks of containers and virtual machines exist on this host alone. */
const hostOnlyInterface = /^(docker|podman|virbr|lx[cd]br|cni|br-[0-9a-f]{12}$)/;

const privateNetworks = new BlockList();
privateNetworks.addSubnet('10.0.0.0', 8);
privateNetworks.addSubnet('172.16.0.0', 12);
privateNetworks.addSubnet('192.168.0.0', 16);
privateNetworks.addSubnet('fc00::', 7, 'ipv6');

/** The URL under which other hosts, such as Prometheus, reach this node's API. */
export async function apiUrl(config: DaemonConfig, vips: readonly string[]): Promise<string> {
  const { listen, tokensFile, tls } = config.api;
  if (listen === null || tokensFile === null) {
    throw new SetupRefusal('api.listen or api.tokensFile is not set');
  }
  const host = isWildcard(listen.host) ? await chooseHost(config, listen.host, vips) : listen.host;
  return `${tls ? 'https' : 'http'}://${endpointOf(host, listen.port).text}/`;
}

async function chooseHost(
  { api, node, cluster }: DaemonConfig,
  wildcard: string,
  vips: readonly string[],
): Promise<string> {
  const backups = cluster.members.find(({ id }) => id === node.id)?.backupAddresses ?? [];
  const certificate = api.tls && new X509Certificate(await readFile(api.tls.cert));
  const hosts = reachableHosts({
    interfaces: networkInterfaces(),
    vips,
    memberHosts: [node.listen, ...backups].map(({ host }) => host),
    uplinks: await readUplinks(),
  });
  const isServed = (host: string): boolean => wildcard === '::' || !host.includes(':');
  const isCertified = (host: string): boolean =>
    !certificate || certificate.checkIP(host) !== undefined;
  return hosts.filter(isServed).find(isCertified) ?? node.listen.host;
}

/** The best comes first: a management network, then the inside, then the outside, and last a link that only the members share. */
export function reachableHosts({ interfaces, vips, memberHosts, uplinks }: Networks): string[] {
  const candidates = Object.entries(interfaces)
    .filter(([name]) => !hostOnlyInterface.test(name))
    .flatMap(([name, addresses = []]) => addresses.map((it) => ({ ...it, name })))
    .filter(
      ({ internal, address }) => !internal && !isLinkLocal(address) && !vips.includes(address),
    );
  const ranked = candidates.map(({ name, address, cidr, family }) => {
    const hasVip = vips.some((vip) => hasAddress(cidr ?? address, vip));
    const isUplink = uplinks.includes(name);
    const isSyncLink = memberHosts.includes(address) && !hasVip && !isUplink;
    const isPublic = !privateNetworks.check(address, family === 'IPv6' ? 'ipv6' : 'ipv4');
    const drawbacks = [isSyncLink, family === 'IPv6', isPublic, hasVip, isUplink];
    return { address, order: `${drawbacks.map(Number).join(' ')} ${address}` };
  });
  // The address breaks a tie, so that all members choose the same network.
  ranked.sort((a, b) => a.order.localeCompare(b.order, 'en', { numeric: true }));
  return ranked.map(({ address }) => address);
}

async function readUplinks(): Promise<string[]> {
  const table = await readFile('/proc/net/route', 'utf8').catch(() => '');
  const routes = table.split('\n').map((line) => line.split('\t'));
  return routes.flatMap(([name = '', , , , , , , mask]) => (mask === '00000000' ? name : []));
}
