import type { FlowFields } from '@raftwall/flow-table';
import { serviceProtocols } from '@raftwall/netlink/constants';
import { parsePrefix } from '../../base/address.ts';
import type { FlowMatch, MarkMatch, Replication, ReplicationOptions } from '../../base/options.ts';
import { isInZone, markOf, touches } from './flow-place.ts';

type FlowTest = (flow: FlowFields) => boolean;

const compiled = new WeakMap<FlowMatch, FlowTest>();

/** Decides a flow's replication mode. The first rule that matches wins. */
export class ReplicationRules {
  /** Whether a flow can be in mode `sync`. */
  hasSync = false;
  hasDelayed = false;
  /** Whether a flow can be in the mode `none` or `delayed`, so that it is replicated never or only later. */
  skipsFlows = false;
  #default!: Replication;
  #rules: readonly (Replication & { readonly matches: FlowTest })[] = [];

  /** @throws {AddressFormatError} If a prefix is invalid. */
  constructor(options: ReplicationOptions) {
    this.replace(options);
  }

  replace(options: ReplicationOptions): void {
    const modes = [options.default, ...options.rules.map(({ mode }) => mode)];
    this.hasSync = modes.includes('sync');
    this.hasDelayed = modes.includes('delayed');
    this.skipsFlows = modes.includes('none') || this.hasDelayed;
    this.#default = { mode: options.default, afterMs: options.afterMs };
    this.#rules = options.rules.map((rule) => ({ ...rule, matches: testOf(rule.match) }));
  }

  of(flow: FlowFields): Replication {
    for (const rule of this.#rules) if (rule.matches(flow)) return rule;
    return this.#default;
  }
}

/** Compiles one rule in each step, ahead of `replace`. To parse thousands of prefixes at once would stall the event loop. */
export function* prepareRules({ rules }: ReplicationOptions): Generator<void> {
  for (const { match } of rules) {
    testOf(match);
    yield;
  }
}

function testOf(match: FlowMatch): FlowTest {
  const test = compiled.get(match) ?? compile(match);
  compiled.set(match, test);
  return test;
}

export function hasMark(flow: FlowFields, marks: readonly MarkMatch[]): boolean {
  const mark = markOf(flow);
  return marks.some(({ value, mask }) => ((mark ^ value) & mask) === 0);
}

function compile({ protocols, ports, prefixes, zones, marks }: FlowMatch): FlowTest {
  const parsed = prefixes.map(parsePrefix);
  const zoneSet = new Set(zones);
  const isListed = (port: number): boolean =>
    ports.some(({ first, last }) => first <= port && port <= last);
  const hasPort: FlowTest = (flow) =>
    serviceProtocols.includes(flow.protocol) &&
    (isListed(flow.originalL4 & 0xffff) || isListed(flow.replyL4 >>> 16));
  return (flow) =>
    (protocols.length === 0 || protocols.includes(flow.protocol)) &&
    (ports.length === 0 || hasPort(flow)) &&
    (zones.length === 0 || isInZone(flow, zoneSet)) &&
    (marks.length === 0 || hasMark(flow, marks)) &&
    (parsed.length === 0 || touches(flow, parsed));
}
