import { type FlowFields, FlowRecord } from '@raftwall/flow-table';
import { AF_INET, Protocol } from '@raftwall/netlink/constants';
import { formatAddress } from '../../base/address.ts';
import { isEstablishedTcp } from '../../replication/kernel/entry-timeouts.ts';
import {
  type Counts,
  type Endpoint,
  type EntryScan,
  type IdentifiedEntry,
  serviceKey,
} from './port.ts';
import type { SessionCounts } from './session-history.ts';
import type { LiveSession } from './watched-session.ts';

/** The conntrack entry of a session in this kernel. */
export interface SessionEntry {
  readonly id: number;
  readonly flow: FlowFields;
}

interface Sampled extends LiveSession {
  /** In the direction that had fewer. */
  readonly packets: number;
}

interface SampledSession extends Sampled, SessionEntry {
  /** The same on every firewall. */
  readonly key: string;
}

interface SampledService extends Sampled {
  /** As the clients address it, so before DNAT. */
  readonly service: Endpoint;
}

export interface Sample {
  readonly sessions: readonly SampledSession[];
  readonly services: readonly SampledService[];
}

export interface SampleDependencies {
  readonly scan: EntryScan;
  /** Whether the flow belongs to a traffic group that moves. */
  readonly moves: (flow: FlowFields) => boolean;
  readonly isReplicated: (flow: FlowFields) => boolean;
}

/** Of sessions, and of services. */
const sampleMax = 1_024;
const perGroupMax = 32;
/** A scan or a flood leaves more requests without an answer. */
const answeredShareMin = 0.8;
const protocolNames: Readonly<Record<number, string>> = {
  [Protocol.tcp]: 'TCP',
  [Protocol.udp]: 'UDP',
  [Protocol.icmp]: 'ICMP',
  [Protocol.icmpv6]: 'ICMP',
};

/** From each group: the busiest open sessions, and the services that get the most new connections. */
export async function chooseSample(
  counts: Counts,
  { scan, moves, isReplicated }: SampleDependencies,
): Promise<Sample> {
  const sessions = new Map<number, SampledSession>();
  const services: SampledService[] = [];
  const wanted = new Map([...counts.services].filter(([, it]) => isAnswered(it)));
  const ports = new Set([...wanted.keys()].map((it) => Number(it.split(' ')[1])));
  const visitSession = (entry: IdentifiedEntry, counted: SessionCounts): void => {
    const session = sampledOf(entry, counted, kindOf(entry, counted));
    // One exchange, as of DNS, is no sign that another will follow.
    const isLive = session.isTcp
      ? session.packets > 0 && isEstablishedTcp(entry)
      : session.packets > 1;
    if (isLive && moves(entry) && isReplicated(entry))
      sessions.set(entry.id, { ...session, ...copyOf(entry), key: keyOf(entry) });
  };
  const visitService = (entry: IdentifiedEntry): void => {
    const address = formatAddress(entry.family, entry.originalDestination);
    const service = { address, port: entry.originalL4 & 0xffff };
    const counted = wanted.get(serviceKey(service));
    if (counted === undefined || !moves(entry)) return;
    wanted.delete(serviceKey(service));
    services.push({ ...sampledOf(entry, counted, 'new connections'), isService: true, service });
  };
  if (counts.sessions.size + wanted.size > 0) {
    await scan((entry) => {
      const counted = counts.sessions.get(entry.id);
      if (counted !== undefined) visitSession(entry, counted);
      if (entry.protocol === Protocol.tcp && ports.has(entry.originalL4 & 0xffff))
        visitService(entry);
    });
  }
  return { sessions: fromEachGroup([...sessions.values()]), services: fromEachGroup(services) };
}

/** @returns this kernel's entry for each key; null if it lacks the session */
export async function entriesOf(
  keys: readonly string[],
  scan: EntryScan,
): Promise<(SessionEntry | null)[]> {
  const ports = new Set(keys.map((key) => Number.parseInt(key, 10)));
  const entries = new Map<string, SessionEntry | null>(keys.map((key) => [key, null]));
  await scan((entry) => {
    if (!ports.has(entry.originalL4)) return;
    const key = keyOf(entry);
    if (entries.has(key)) entries.set(key, copyOf(entry));
  });
  return keys.map((key) => entries.get(key) ?? null);
}

/** Whether nearly all connections to a service open. */
function isAnswered([requests, answers]: SessionCounts): boolean {
  const hasOpened = requests.forwarded > 1 && requests.acked > 0;
  return hasOpened && answers.forwarded >= answeredShareMin * requests.arrived;
}

function kindOf({ protocol }: FlowFields, counts: SessionCounts): string {
  const name = protocolNames[protocol] ?? `protocol ${protocol}`;
  return `${name} sessions${counts.some(({ large }) => large) ? ' with large packets' : ''}`;
}

function sampledOf(entry: FlowFields, [original, reply]: SessionCounts, kind: string): Sampled {
  const family = entry.family === AF_INET ? 'ipv4' : 'ipv6';
  const isTcp = entry.protocol === Protocol.tcp;
  const endpointOf = (address: Uint8Array, ports: number): Endpoint => ({
    address: formatAddress(entry.family, address),
    port: ports >>> 16,
  });
  return {
    family,
    group: [family, reply.exit, original.exit, kind].join(' '),
    kind,
    interfaces: [reply.exit, original.exit],
    hosts: [
      endpointOf(entry.originalSource, entry.originalL4),
      endpointOf(entry.replySource, entry.replyL4),
    ],
    isTcp,
    packets: Math.min(original.forwarded, reply.forwarded),
  };
}

function copyOf(entry: IdentifiedEntry): SessionEntry {
  const flow = new FlowRecord();
  flow.copyFrom(entry);
  return { id: entry.id, flow };
}

/** Each group gets one session before any gets a second, and within a group each pair of hosts does. The busiest come first. */
function fromEachGroup<Item extends Sampled>(all: readonly Item[]): Item[] {
  const busiestFirst = all.toSorted((a, b) => b.packets - a.packets);
  const hostsOf = ({ group, hosts }: Item): string =>
    `${group} ${hosts[0].address} ${hosts[1].address}`;
  const byHosts = inRanks(busiestFirst, hostsOf).flat();
  const ranks = inRanks(byHosts, ({ group }) => group);
  return ranks.slice(0, perGroupMax).flat().slice(0, sampleMax);
}

/** The first item of each key, then the second of each, and so on. */
function inRanks<Item>(items: readonly Item[], keyOf: (item: Item) => string): Item[][] {
  const ranks: Item[][] = [];
  const taken = new Map<string, number>();
  for (const item of items) {
    const key = keyOf(item);
    const rank = taken.get(key) ?? 0;
    taken.set(key, rank + 1);
    ranks[rank] ??= [];
    ranks[rank].push(item);
  }
  return ranks;
}

function keyOf(entry: FlowFields): string {
  const addresses = [entry.originalSource, entry.originalDestination].map((bytes) =>
    formatAddress(entry.family, bytes),
  );
  return [entry.originalL4, entry.protocol, entry.zone, ...addresses].join(' ');
}
