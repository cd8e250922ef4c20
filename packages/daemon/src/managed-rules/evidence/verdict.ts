import { pluralText } from '@raftwall/admin-api/client';
import type { StoppedSessions } from '@raftwall/replicator';
import { lines } from '../../runtime/member-lines.ts';
import type { Findings } from './findings.ts';

export interface Verdict {
  /** Why the change must not stay, unless it is forced. */
  readonly reasons: readonly string[];
  /** The traffic that has stopped, however little. */
  readonly loss: string | null;
}

/** Fewer sessions may all pause by themselves at the moment of a change. */
const silentSessionsMin = 5;
const namedServersMax = 3;

/** @param isUnattended no operator confirms it, so traffic that could not be counted is a reason too */
export function verdictOf(findings: ReadonlyMap<string, Findings>, isUnattended: boolean): Verdict {
  const traffic = [...findings.values()].flatMap((it) => it.traffic ?? []);
  const loss = lossText(traffic);
  const uncounted = isUnattended ? traffic.flatMap(({ error }) => error ?? []) : [];
  const reasons = [
    ...lines(findings, (it) => it.failures),
    ...(hasMostStopped(traffic) ? [loss!] : []),
    ...uncounted.map((it) => it.replace(/\.$/, '')),
  ];
  return { reasons, loss };
}

/** A site with only short connections is judged by its servers. */
function hasMostStopped(traffic: readonly StoppedSessions[]): boolean {
  const sessions = sum(traffic, 'sessions');
  if (sessions === 0) return 2 * sum(traffic, 'stoppedServices') > sum(traffic, 'services');
  const stopped = sum(traffic, 'stopped');
  return 2 * (stopped >= silentSessionsMin ? stopped : sum(traffic, 'blocked')) > sessions;
}

function lossText(traffic: readonly StoppedSessions[]): string | null {
  const servers = [...new Set(traffic.flatMap((it) => it.servers))];
  if (servers.length === 0) return null;
  const named = servers.slice(0, namedServersMax).map((it) => it.replace(' ', ' port '));
  const where = `${named.join(', ')}${servers.length > named.length ? ' and others' : ''}`;
  const stopped = sum(traffic, 'stopped');
  if (stopped === 0) return `new connections to ${where} stopped`;
  return `${stopped} of ${pluralText(sum(traffic, 'sessions'), 'sampled session')} stopped, to ${where}`;
}

function sum(
  traffic: readonly StoppedSessions[],
  key: Exclude<keyof StoppedSessions, 'servers' | 'error'>,
): number {
  return traffic.reduce((total, it) => total + it[key], 0);
}
