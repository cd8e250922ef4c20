import type {
  Link,
  Neighbor,
  Network,
  NetworkTables,
  Route,
  TakeoverAdditions,
} from '../../src/path-checks/network.ts';
import { NetworkIndex } from '../../src/path-checks/network-index.ts';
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
  routes: [],
  hasRules: false,
  isOpenEnded: false,
};

interface Firewall {
  readonly id: string;
  readonly world: World;
  readonly hasPower: boolean;
  readonly instances: readonly { readonly hasVip: boolean }[];
}

/** One firewall's ports, routes and packet counters. */
export class NetworkModel {
  readonly ports: Readonly<Record<LinkName, Port>>;
  hasDefaultRoute = true;
  probes = 0;
  /** How often a daemon has read the replies, which it does at each wake-up of the checks. */
  reads = 0;
  readonly #firewall: Firewall;
  readonly #segments: Segments;
  readonly #packets = new Map<string, number>();
  #countedAtMs = 0;

  constructor(firewall: Firewall, segments: Segments) {
    const port = (prefix: string): Port => ({
      address: prefix + numberOf(firewall.id),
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

  open(): Network {
    const replies: Neighbor[] = [];
    const [asBackup, asMaster] = [this.#links([]), this.#links([`${vipOf(0)}/26`])];
    return {
      canProbe: true,
      links: () => (this.#hasVip ? asMaster : asBackup),
      additions: () => additions,
      receivedPackets: () => this.#countPackets(),
      probe: (neighbor, source) => this.#probe(neighbor, source, replies),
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
    const { lan, wan } = this.ports;
    return [
      { name: 'lan', kind: 'ethernet', isUp: true, addresses: [`${lan.address}/24`] },
      { name: 'wan', kind: 'ethernet', isUp: true, addresses: [`${wan.address}/26`, ...vips] },
    ];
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

  #countPackets(): ReadonlyMap<string, number> {
    const { nowMs } = this.#firewall.world;
    const seconds = (nowMs - this.#countedAtMs) / 1_000;
    this.#countedAtMs = nowMs;
    for (const name of linkNames) {
      const { stations, packetRate } = this.#segments[name];
      const isQuiet = this.ports[name].isBlocked || stations.every((it) => it.isSilent);
      const packets = isQuiet ? 0 : Math.round(packetRate * seconds);
      this.#packets.set(name, (this.#packets.get(name) ?? 0) + packets);
    }
    return this.#packets;
  }

  #probe(neighbor: Neighbor, source: string, replies: Neighbor[]): void {
    const { id, world } = this.#firewall;
    const port = this.ports[neighbor.link as LinkName];
    const { stations, ports } = this.#segments[neighbor.link as LinkName];
    this.probes += 1;
    if (source !== port.address) world.fail(`probe: ${id} sends one from ${source}`);
    const station = stations.find((it) => it.address === neighbor.address);
    const hasReply = station
      ? !port.isBlocked && !station.isSilent && !world.random.chance(station.lossRate)
      : ports.some((it) => it.address === neighbor.address && areConnected(port, it));
    if (hasReply) world.clock.setTimer(station?.replyMs ?? 1, () => replies.push(neighbor));
  }
}
