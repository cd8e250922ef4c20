/**
 * The rule by which a move is judged. A return pauses the traffic for some 30 ms, and a bad move that stays is an outage. So the traffic
 * returns when in doubt, and the return and a second try show whether the target is to blame.
 *
 * Sessions are grouped by what a broken firewall could treat alike. A group *stops* if most of its hosts do.
 *
 *   no group stops                                  passed
 *   a group stops, and resumes after the return     failed if it has several hosts, or has done so before; otherwise try again
 *   a group stops and stays so, while most works    it has ended by itself: try again
 *   most traffic stops, and stays so                never try again; the target is to blame only if it has ended the sessions
 */
import type { DrillTraffic } from '../../views/admin-port.ts';
import { sides } from './session-history.ts';
import type { SessionState, WatchedSession } from './watched-session.ts';

/** What the earlier tries of a move have shown, by the groups' names. */
export interface Findings {
  /** They have stopped on the target, and resumed on the origin. */
  readonly suspects: readonly string[];
  /** They have gone on through the target. */
  readonly cleared: readonly string[];
}

export const noFindings: Findings = { suspects: [], cleared: [] };

/** How much of the traffic fails on the target, by the target's own fault. */
export type Blame = 'none' | 'some' | 'most';

export interface Conclusion {
  readonly target: string;
  readonly traffic: DrillTraffic;
  readonly blame: Blame;
  /** Sessions have stopped on the target. */
  readonly hasStopped: boolean;
  /** Present if only another try can tell. The rest holds if there is none. */
  readonly nextTry?: Findings;
}

/** A group that has stopped. */
export interface Stop {
  readonly group: string;
  /** Those of its sessions that have stopped. */
  readonly sessions: readonly WatchedSession[];
  /** More than two clients and more than two servers hardly pause together, just as the traffic moves. */
  readonly hasSeveralHosts: boolean;
}

/** The sessions on the target, at one time. */
export interface Stay {
  readonly states: ReadonlyMap<WatchedSession, SessionState>;
  readonly stops: readonly Stop[];
  /** The groups of which some session goes on, and that have not stopped. */
  readonly working: readonly string[];
  /** Most hosts of the whole sample have stopped. */
  readonly hasMostStopped: boolean;
}

export type Verdict =
  | { readonly kind: 'works' }
  | { readonly kind: 'failed'; readonly stops: readonly Stop[]; readonly blame: Blame }
  /** Most traffic is gone, on both firewalls. */
  | { readonly kind: 'lost'; readonly blame: Blame }
  | { readonly kind: 'unclear'; readonly nextTry: Findings };

/** Not a kind of traffic, but a symptom. It finds a missing route or rule even for a few of a group's hosts. */
export const unforwardedGroup = 'unforwarded';
const chanceHostsMax = 2;

function isStopped(state: SessionState | undefined): boolean {
  return state === 'stopped' || state === 'unforwarded' || state === 'left-behind';
}

export function judgeStay(states: Stay['states'], { cleared }: Findings): Stay {
  const counted = [...states.keys()].filter((it) => states.get(it) !== 'neutral');
  const hasStopped = (session: WatchedSession): boolean => isStopped(states.get(session));
  const groups = new Map<string, WatchedSession[]>();
  for (const session of counted) {
    const isUnforwarded = states.get(session) === 'unforwarded';
    for (const name of [session.live.group, ...(isUnforwarded ? [unforwardedGroup] : [])])
      groups.set(name, [...(groups.get(name) ?? []), session]);
  }
  const stops: Stop[] = [];
  const working: string[] = [];
  for (const [group, sessions] of groups) {
    const { areMost, hasSeveralHosts } = hostsWhere(sessions, hasStopped);
    if (areMost && (hasSeveralHosts || !cleared.includes(group)))
      stops.push({ group, sessions: sessions.filter(hasStopped), hasSeveralHosts });
    else if (sessions.some((it) => states.get(it) === 'goes-on')) working.push(group);
  }
  return { states, stops, working, hasMostStopped: hostsWhere(counted, hasStopped).areMost };
}

/** For traffic that stays on the target, so that no return can confirm a doubt. */
export function verdictWithoutReturn(stay: Stay, findings: Findings): Verdict {
  if (stay.stops.length === 0) return { kind: 'works' };
  const stops = stay.stops.filter(
    (it) => stay.hasMostStopped || it.hasSeveralHosts || it.group === unforwardedGroup,
  );
  if (stops.length === 0) return { kind: 'unclear', nextTry: findings };
  return { kind: 'failed', stops, blame: stay.hasMostStopped ? 'most' : 'some' };
}

/** @param returnRound the round in which the origin had the traffic again */
export function verdictAfterReturn(stay: Stay, findings: Findings, returnRound: number): Verdict {
  if (stay.stops.length === 0) return { kind: 'works' };
  const resumed = stay.stops.filter((it) => hasResumed(it, returnRound));
  const proven = resumed.filter((it) => it.hasSeveralHosts || findings.suspects.includes(it.group));
  if (proven.length > 0)
    return { kind: 'failed', stops: proven, blame: stay.hasMostStopped ? 'most' : 'some' };
  const lost = lostSessions(stay, returnRound);
  if (lost.length > 0) {
    const wereEnded = hostsWhere(lost, (it) => it.wasEndedByTarget(returnRound)).areMost;
    return { kind: 'lost', blame: wereEnded ? 'most' : 'none' };
  }
  const suspects = [...findings.suspects, ...resumed.map(({ group }) => group)];
  return {
    kind: 'unclear',
    nextTry: { suspects, cleared: [...findings.cleared, ...stay.working] },
  };
}

/** Whether a longer wait on the origin could not change the verdict. */
export function hasAllResumed(stay: Stay, returnRound: number): boolean {
  const haveStopsResumed = stay.stops.every((it) => hasResumed(it, returnRound));
  return haveStopsResumed && lostSessions(stay, returnRound).length === 0;
}

/** The sessions that have gone on neither through the target nor since the return. Empty unless they are those of most hosts. */
function lostSessions({ states }: Stay, returnRound: number): WatchedSession[] {
  const counted = [...states.keys()].filter((it) => states.get(it) !== 'neutral');
  const isLost = (session: WatchedSession): boolean =>
    states.get(session) !== 'goes-on' && !session.hasResumedAfter(returnRound);
  return hostsWhere(counted, isLost).areMost ? counted.filter(isLost) : [];
}

function hasResumed({ sessions }: Stop, returnRound: number): boolean {
  return hostsWhere(sessions, (it) => it.hasResumedAfter(returnRound)).areMost;
}

/** Counts the clients and the servers for most of whose sessions a condition holds. So one host with many sessions counts once. */
function hostsWhere(
  sessions: readonly WatchedSession[],
  holds: (session: WatchedSession) => boolean,
): { areMost: boolean; hasSeveralHosts: boolean } {
  const [clients, servers] = sides.map((side) => {
    const balances = new Map<string, number>();
    for (const session of sessions) {
      const { address } = session.live.hosts[side];
      balances.set(address, (balances.get(address) ?? 0) + (holds(session) ? 1 : -1));
    }
    return { all: balances.size, found: [...balances.values()].filter((it) => it > 0).length };
  });
  return {
    areMost: 2 * (clients!.found + servers!.found) > clients!.all + servers!.all,
    hasSeveralHosts: Math.min(clients!.found, servers!.found) > chanceHostsMax,
  };
}
