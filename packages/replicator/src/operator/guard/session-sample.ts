import { type FlowFields, FlowRecord } from '@raftwall/flow-table';
import { AF_INET, Protocol } from '@raftwall/netlink/constants';
import { formatAddress } from '../../flows/address.ts';
import { isEstablishedTcp } from '../../kernel/entry-timeouts.ts';
import type { EntryScan, IdentifiedEntry } from './port.ts';
import type { SessionCounts } from './session-history.ts';
import type { LiveSession } from './watched-session.ts';

/** The conntrack entry of a session in this kernel. */
export interface SessionEntry {
  readonly id: number;
  readonly flow: FlowFields;
}

export interface SampledSession extends LiveSession, SessionEntry {
  /** The same on every firewall. */
  readonly key: string;
  /** In the direction that had fewer. */
  readonly packets: number;
}

const sessionsMax = 1_024;
const perPathMax = 32;

/** The busiest open sessions between each two interfaces. */
export async function chooseSessions(
  counts: ReadonlyMap<number, SessionCounts>,
  scan: EntryScan,
  shouldSurvive: (flow: FlowFields) => boolean,
): Promise<SampledSession[]> {
  if (counts.size === 0) return [];
  const sessions = new Map<number, SampledSession>();
  await scan((entry) => {
    const counted = counts.get(entry.id);
    if (counted === undefined) return;
    const [original, reply] = counted;
    const packets = Math.min(original.forwarded, reply.forwarded);
    const isTcp = entry.protocol === Protocol.tcp;
    if (packets === 0 || (isTcp && !isEstablishedTcp(entry)) || !shouldSurvive(entry)) return;
    // One exchange, as of DNS, is no sign that another will follow.
    if (!isTcp && packets === 1) return;
    sessions.set(entry.id, {
      ...copyOf(entry),
      key: keyOf(entry),
      family: entry.family === AF_INET ? 'ipv4' : 'ipv6',
      interfaces: [reply.exit, original.exit],
      isTcp,
      packets,
    });
  });
  return fromEachPath([...sessions.values()].sort((a, b) => b.packets - a.packets));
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

function copyOf(entry: IdentifiedEntry): SessionEntry {
  const flow = new FlowRecord();
  flow.copyFrom(entry);
  return { id: entry.id, flow };
}

/** Each path gets its first session before any gets a second. */
function fromEachPath(sessions: readonly SampledSession[]): SampledSession[] {
  const ranks = Array.from({ length: perPathMax }, (): SampledSession[] => []);
  const taken = new Map<string, number>();
  for (const session of sessions) {
    const path = [session.family, ...session.interfaces].join(' ');
    const rank = taken.get(path) ?? 0;
    taken.set(path, rank + 1);
    ranks[rank]?.push(session);
  }
  return ranks.flat().slice(0, sessionsMax);
}

function keyOf(entry: FlowFields): string {
  const addresses = [entry.originalSource, entry.originalDestination].map((bytes) =>
    formatAddress(entry.family, bytes),
  );
  return [entry.originalL4, entry.protocol, entry.zone, ...addresses].join(' ');
}
