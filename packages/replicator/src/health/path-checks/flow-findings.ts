import type { FlowFields } from '@raftwall/flow-table';
import { formatAddress, parseAddress, parsePrefix, prefixContains } from '../../base/address.ts';
import type { PathFinding } from './findings.ts';
import type { Network, RouteQuery } from './network.ts';
import { NetworkIndex } from './network-index.ts';
import { isRoute } from './path.ts';
import type { Counterpart } from './route-comparison.ts';

/** Where this firewall would send one direction of a flow after a takeover. */
interface Way {
  readonly links: readonly string[];
  /** The prefix length of that route. A wider one does not matter to the flow. */
  readonly bits: number;
}

/** Picks the findings of this firewall that lie on the path of a flow. */
export class FlowFindings {
  readonly #findings: readonly PathFinding[];
  readonly #network: Pick<Network, 'route'>;
  readonly #links: ReadonlySet<string>;
  /** The networks of the active node, of which a standby may lack some. */
  readonly #connected: NetworkIndex<Way>;
  /** For a route that only the active node has. */
  readonly #anyGateway: Way;

  constructor(
    findings: readonly PathFinding[],
    counterparts: Iterable<Counterpart>,
    network: Pick<Network, 'route'>,
  ) {
    const links = [...counterparts].map(({ planned, link }) => ({
      ...planned,
      name: (link ?? planned).name,
    }));
    const uplinks = links.filter(({ gateways }) => gateways.length > 0);
    this.#findings = findings;
    this.#network = network;
    this.#links = new Set(links.map(({ name }) => name));
    this.#anyGateway = { links: uplinks.map(({ name }) => name), bits: 0 };
    this.#connected = new NetworkIndex(
      links.flatMap(({ name, networks }) =>
        networks.map((it): [string, Way] => [it, { links: [name], bits: parsePrefix(it).bits }]),
      ),
    );
  }

  of({
    family,
    protocol,
    mark,
    originalSource,
    originalL4,
    replySource,
    replyL4,
  }: FlowFields): PathFinding[] {
    if (this.#findings.length === 0) return [];
    const ends = [
      { address: formatAddress(family, originalSource), port: originalL4 >>> 16 },
      { address: formatAddress(family, replySource), port: replyL4 >>> 16 },
    ];
    const found = ends.flatMap((from, at) => {
      const to = ends[1 - at]!;
      const way = this.#wayOf({
        source: from.address,
        destination: to.address,
        link: this.#connected.findText(from.address)?.links[0] ?? null,
        mark,
        protocol,
        sourcePort: from.port,
        destinationPort: to.port,
      });
      return this.#findings.filter((it) => this.#isOnWay(it, to.address, way));
    });
    return this.#findings.filter((it) => found.includes(it));
  }

  #wayOf(query: RouteQuery): Way {
    const connected = this.#connected.findText(query.destination);
    if (connected !== undefined) return connected;
    try {
      const route = this.#network.route(query);
      if (!isRoute(route)) return this.#anyGateway;
      const links = route.hops.map(({ link }) => link).filter((it) => this.#links.has(it));
      return links.length > 0 ? { links, bits: parsePrefix(route.network).bits } : this.#anyGateway;
    } catch {
      // The periodic checks log that error.
      return this.#anyGateway;
    }
  }

  #isOnWay(finding: PathFinding, destination: string, way: Way): boolean {
    if (finding.subject === 'gateway' && this.#connected.findText(destination)) return false;
    if (finding.network === null) return way.links.includes(finding.interface);
    const prefix = parsePrefix(finding.network);
    const { family, bytes } = parseAddress(destination);
    return prefix.family === family && prefix.bits >= way.bits && prefixContains(prefix, bytes);
  }
}
