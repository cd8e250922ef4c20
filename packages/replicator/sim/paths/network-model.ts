import type {
  Link,
  Neighbor,
  Network,
  NetworkTables,
  Probe,
  Reply,
  Route,
  TakeoverAdditions,
} from '../../src/health/path-checks/network.ts';
import { hostOf, NetworkIndex } from '../../src/health/path-checks/network-index.ts';
import type { TakeoverRecord, TakeoverStore } from '../../src/health/path-checks/takeovers.ts';
import { numberOf, vipOf } from '../site-plan.ts';
import type { World } from '../world.ts';
import {
  areConnected,
  gatewayAddress,
  type LinkName,
  linkNames,
  type Port,
  type Segments,
} from './segment.ts';

const additions: TakeoverAdditions = {
  vips: new Map([[vipOf(0), 'wan']]),
  groupVips: [vipOf(0)],
  routes: [],
  hasRules: false,
  hasBackupScript: false,
  isWhole: true,
};

interface Firewall {
  readonly id: string;
  readonly world: World;
  readonly hasPower: boolean;
  readonly instances: readonly { readonly hasVip: boolean }[];
}

/** One firewall's ports and routes. */
export class NetworkModel {
  readonly ports: Readonly<Record<LinkName, Port>>;
  hasDefaultRoute = true;
  probes = 0;
  /** How often a daemon has read the replies, which it does at each wake-up of the checks. */
  reads = 0;
  readonly #firewall: Firewall;
  readonly #segments: Segments;
  #record: TakeoverRecord | null = null;

  constructor(firewall: Firewall, segments: Segments) {
    const port = (prefix: string): Port => ({
      address: prefix + numberOf(firewall.id),
      mac: `mac of ${prefix}${numberOf(firewall.id)}`,
      onRequest: () => {},
      hasPower: () => firewall.hasPower,
      isBlocked: false,
      isIsolated: false,
    });
    this.#firewall = firewall;
    this.#segments = segments;
    this.ports = { lan: port('192.168.10.20'), wan: port('192.168.1.7') };
    for (const name of linkNames) segments[name].ports.push(this.ports[name]);
  }

  get addresses(): string[] {
    return linkNames.map((name) => this.ports[name].address);
  }

  get canForward(): boolean {
    return this.hasDefaultRoute && linkNames.every((name) => !this.ports[name].isBlocked);
  }

  /** As in a sync group, adverts on either network keep a firewall BACKUP. */
  reaches(other: NetworkModel): boolean {
    return linkNames.some((name) => areConnected(this.ports[name], other.ports[name]));
  }

  store(): TakeoverStore {
    const write = (record: TakeoverRecord): void => {
      this.#record = record;
    };
    return { record: this.#record, write };
  }

  open(): Network {
    const replies: Reply[] = [];
    for (const link of linkNames)
      this.ports[link].onRequest = (address) => replies.push({ link, address, mac: null });
    const [asBackup, asMaster] = [this.#links([]), this.#links([`${vipOf(0)}/26`])];
    return {
      canProbe: true,
      links: () => (this.#hasVip ? asMaster : asBackup),
      additions: () => additions,
      probe: (probe) => this.#probe(probe, replies),
      listen: () => {},
      answers: (links) => links.flatMap((it) => this.#answers(it as LinkName)),
      replies: () => {
        this.reads += 1;
        return replies.splice(0);
      },
      route: ({ destination }) =>
        new NetworkIndex(this.#routes().map((it) => [it.network, it])).findText(destination) ??
        'no-route',
      readTables: async () => this.#tables(),
      close: () => {},
    };
  }

  get #hasVip(): boolean {
    return this.#firewall.instances.some((it) => it.hasVip);
  }

  #links(vips: readonly string[]): Link[] {
    const link = (name: LinkName, addresses: readonly string[]): Link => ({
      name,
      port: name,
      hasNeighbors: true,
      isTunnel: false,
      isUp: true,
      addresses,
      macs: new Map(addresses.map((it) => [hostOf(it), this.ports[name].mac])),
    });
    const { lan, wan } = this.ports;
    return [link('lan', [`${lan.address}/24`]), link('wan', [`${wan.address}/26`, ...vips])];
  }

  #routes(): Route[] {
    const route = (network: string, link: LinkName, gateway: string | null): Route => ({
      network,
      table: 254,
      origin: gateway === null ? 'connected' : 'static',
      hops: [{ link, gateway }],
      mtu: 1_500,
    });
    const routes = linkNames.map((name) => route(this.#segments[name].network, name, null));
    return this.hasDefaultRoute ? [...routes, route('0.0.0.0/0', 'wan', gatewayAddress)] : routes;
  }

  #tables(): NetworkTables {
    const neighbors = linkNames.flatMap((link) =>
      this.#segments[link].stations
        .filter((it) => !it.isSilent && !this.ports[link].isBlocked)
        .map(({ address }) => ({ link, address })),
    );
    return { routes: this.#routes(), isPartial: false, rules: [], neighbors };
  }

  #answers(link: LinkName): Neighbor[] {
    const { stations, hasTraffic } = this.#segments[link];
    const flows = hasTraffic && this.#hasVip && this.canForward;
    return stations.filter((it) => flows && !it.isSilent).map(({ address }) => ({ link, address }));
  }

  #probe({ link, address, source, mac }: Probe, replies: Reply[]): void {
    const { id, world } = this.#firewall;
    const port = this.ports[link as LinkName];
    const { stations, ports } = this.#segments[link as LinkName];
    const reached = ports.filter((it) => it !== port && areConnected(port, it));
    this.probes += 1;
    if (source !== port.address && !this.#hasVip)
      world.fail(`probe: ${id} sends one from ${source}`);
    if (mac === null) for (const it of reached) it.onRequest(address);
    const station = stations.find((it) => it.address === address);
    const firewall = reached.find((it) => it.address === address);
    const hasReply = station
      ? !port.isBlocked && !station.isSilent && !world.random.chance(station.lossRate)
      : firewall !== undefined;
    const reply = { link, address, mac: firewall?.mac ?? `mac of ${address}` };
    if (hasReply) world.clock.setTimer(station?.replyMs ?? 1, () => replies.push(reply));
  }
}
