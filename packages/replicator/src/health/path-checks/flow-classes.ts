import type { FlowFields } from '@raftwall/flow-table';
import { AddressFamily } from '@raftwall/netlink/constants';
import { markOf } from '../../replication/flows/flow-place.ts';
import type { Layout } from './layout.ts';
import type { NetworkTables } from './network.ts';
import { NetworkIndex } from './network-index.ts';

const privateNetworks = new NetworkIndex(
  ['10.0.0.0/8', '172.16.0.0/12', '192.168.0.0/16', '100.64.0.0/10', 'fc00::/7'].map((it) => [
    it,
    true,
  ]),
);

/** Sorts the ends of flows into classes that the kernel routes alike. That is far cheaper than to ask the kernel for each flow. */
export class FlowClasses {
  readonly #routes: NetworkIndex<string>;
  readonly #ruleNetworks: NetworkIndex<string>;
  readonly #portRanges: readonly (readonly [number, number])[];
  readonly #protocols: readonly number[];
  readonly #markMask: number;
  readonly #hasRules: boolean;

  constructor({ routes, rules, isPartial }: NetworkTables, layout: Layout) {
    const connected = [...layout.links.values()].flatMap((it) => it.networks);
    // In a table that was not read whole, any route may have a narrower one.
    const networks = [...connected, ...(isPartial ? [] : routes.map((it) => it.network))];
    this.#routes = new NetworkIndex(networks.map((it) => [it, it]));
    const selected = rules.flatMap(({ from, to }) => [from, to]);
    this.#ruleNetworks = new NetworkIndex(selected.map((it) => [it, it]));
    this.#portRanges = rules.flatMap((it) => it.portRanges);
    this.#protocols = rules.map((it) => it.ipProtocol);
    this.#markMask = rules.reduce((mask, it) => mask | it.markMask, 0);
    this.#hasRules = rules.length > 0;
  }

  /** The network of the route to an address; undefined if only the kernel knows it. */
  routeOf(family: number, address: Uint8Array): string | undefined {
    return this.#routes.find(family, address);
  }

  /** It is equal for flows that match the same ip rules. */
  policyOf(flow: FlowFields): string {
    if (!this.#hasRules) return '';
    const { family, originalSource, replySource } = flow;
    const networks = [originalSource, replySource].map((it) => this.#ruleNetworks.find(family, it));
    const ranges = [flow.originalL4 >>> 16, flow.replyL4 >>> 16].map((port) =>
      this.#portRanges.findIndex(([first, last]) => port >= first && port <= last),
    );
    const protocol = this.#protocols.indexOf(flow.protocol);
    return ` ${networks} ${ranges} ${protocol} ${markOf(flow) & this.#markMask}`;
  }
}

/** Where the routes are unknown, addresses in one block are taken to be routed alike. A site's own networks are divided more finely. */
export function blockOf(family: number, address: Uint8Array): number {
  const isPrivate = privateNetworks.find(family, address) === true;
  const [publicBytes, privateBytes] = family === AddressFamily.ipv4 ? [1, 3] : [2, 8];
  let block = family;
  for (let at = 0; at < (isPrivate ? privateBytes : publicBytes); at += 1)
    block = (Math.imul(block, 257) + address[at]!) | 0;
  return block;
}
