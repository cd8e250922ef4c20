import { constants } from 'node:os';
import {
  canLookUp,
  ForwardingLookup,
  type KernelRoute,
  type KernelRule,
  readNeighbors,
  readNextHops,
  readRoutes,
  readRules,
} from '@raftwall/netlink/internal';
import {
  NetworkIndex,
  type NetworkTables,
  type Route,
  type RouteQuery,
  type RouteResult,
} from '@raftwall/replicator';
import { addressBytes } from './address-bytes.ts';
import type { HostLinks } from './host-links.ts';

/** By the numbers of /etc/iproute2/rt_protos. All others are routing daemons. */
const origins: Readonly<Record<number, Route['origin']>> = {
  0: 'static',
  2: 'connected',
  3: 'static',
  4: 'static',
  9: 'lease',
  16: 'lease',
  18: 'keepalived',
};
const refreshMs = 400;

/** A dump may wait for a lock, so a lookup takes the last result, and has the next one read in the background. */
class Refreshed<Value> {
  readonly #read: () => Promise<Value>;
  #value: Value | null = null;
  #dueAtMs = 0;

  constructor(read: () => Promise<Value>) {
    this.#read = read;
  }

  /** null before the first result. */
  get value(): Value | null {
    // The periodic read of the tables reports an error.
    if (performance.now() >= this.#dueAtMs) this.refresh().catch(() => {});
    return this.#value;
  }

  set value(value: Value) {
    this.#value = value;
  }

  async refresh(): Promise<Value> {
    this.#dueAtMs = Number.POSITIVE_INFINITY;
    try {
      this.#value = await this.#read();
      return this.#value;
    } finally {
      this.#dueAtMs = performance.now() + refreshMs;
    }
  }
}

/** An ip rule for one protocol, and the routes of its table. */
interface ProtocolRule extends KernelRule {
  readonly routes: NetworkIndex<KernelRoute>;
}

/** The routes of this machine. */
export class HostRoutes {
  readonly #links: () => HostLinks;
  readonly #lookup = new ForwardingLookup();
  readonly #nextHops = new Refreshed(readNextHops);
  readonly #protocolRules = new Refreshed(readProtocolRules);

  constructor(links: () => HostLinks) {
    this.#links = links;
  }

  route(query: RouteQuery): RouteResult {
    const destination = addressBytes(query.destination);
    const ruled = canLookUp(query.protocol, destination) ? undefined : this.#ruledRoute(query);
    if (ruled === null) return 'unknown';
    const found =
      ruled ??
      this.#lookup.routeOf({
        ...query,
        source: addressBytes(query.source),
        destination,
        interfaceIndex: this.#links().byName.get(query.link ?? '')?.index ?? 0,
      });
    if (typeof found === 'number')
      return found === constants.errno.ENETUNREACH ? 'no-route' : 'refused';
    return found === null ? 'unknown' : this.#resultOf(found, () => this.#nextHops.value);
  }

  async readTables(): Promise<NetworkTables> {
    const routes = await readRoutes();
    const rules = await readRules();
    const neighbors = await readNeighbors();
    const nextHops = routes.entries.some(needsNextHops) ? await this.#nextHops.refresh() : null;
    this.#protocolRules.value = protocolRulesOf(rules.entries, routes.entries);
    const { byIndex } = this.#links();
    const results = routes.entries.map((it) => this.#resultOf(it, () => nextHops));
    return {
      routes: results.filter((it) => typeof it === 'object'),
      isPartial: !routes.isWhole || !rules.isWhole,
      rules: rules.entries.map((it) => ({
        ...it,
        isVirtual: origins[it.protocol] === 'keepalived',
      })),
      neighbors: neighbors.entries.flatMap(({ interfaceIndex, address }) => {
        const link = byIndex.get(interfaceIndex);
        return link ? { link: link.name, address } : [];
      }),
    };
  }

  close(): void {
    this.#lookup.close();
  }

  /** The kernel cannot be asked about ESP or GRE, so the ip rules for such a protocol are applied here. null until they are read. */
  #ruledRoute({ source, destination, protocol, mark }: RouteQuery): KernelRoute | null | undefined {
    const has = (network: string, address: string): boolean =>
      new NetworkIndex([[network, true]]).findText(address) === true;
    const matches = (it: ProtocolRule): boolean =>
      it.ipProtocol === protocol &&
      ((mark ^ it.mark) & it.markMask) === 0 &&
      has(it.from, source) &&
      has(it.to, destination);
    const rules = this.#protocolRules.value;
    if (rules === null) return null;
    return rules.filter(matches).flatMap((it) => it.routes.findText(destination) ?? [])[0];
  }

  #resultOf(
    route: KernelRoute,
    nextHops: () => ReadonlyMap<number, KernelRoute['hops']> | null,
  ): RouteResult {
    const { network, table, protocol, mtu } = route;
    const { byIndex } = this.#links();
    const hops = needsNextHops(route) ? (nextHops()?.get(route.nextHopId) ?? []) : route.hops;
    if (hops.length === 0 || !hops.every((it) => byIndex.has(it.interfaceIndex))) return 'unknown';
    const usable = hops
      .map(({ interfaceIndex, gateway }) => ({ link: byIndex.get(interfaceIndex)!, gateway }))
      .filter(({ link }) => link.isUp);
    if (usable.length === 0) return 'no-route';
    return {
      network,
      table,
      origin: origins[protocol] ?? 'dynamic',
      hops: usable.map(({ link, gateway }) => ({ link: link.name, gateway })),
      mtu: usable.reduce(
        (least, { link }) => Math.min(least, link.mtu),
        mtu || Number.POSITIVE_INFINITY,
      ),
    };
  }
}

function needsNextHops({ hops, nextHopId }: KernelRoute): boolean {
  return hops.length === 0 && nextHopId !== 0;
}

async function readProtocolRules(): Promise<ProtocolRule[]> {
  const { entries } = await readRules();
  const needsRoutes = entries.some((it) => it.ipProtocol !== 0);
  return needsRoutes ? protocolRulesOf(entries, (await readRoutes()).entries) : [];
}

function protocolRulesOf(
  rules: readonly KernelRule[],
  routes: readonly KernelRoute[],
): ProtocolRule[] {
  return rules
    .filter((it) => it.ipProtocol !== 0)
    .map((rule) => {
      const own = routes.filter((it) => it.table === rule.table);
      return { ...rule, routes: new NetworkIndex(own.map((it) => [it.network, it])) };
    });
}
