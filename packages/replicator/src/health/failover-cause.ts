import { beaconMs } from '../cluster/role/contact.ts';
import { policyOf } from '../cluster/role/modes/policies.ts';
import type { FailoverCause } from '../views/health.ts';
import type { NodeStatus } from '../views/status.ts';
import type { Report } from './report.ts';

/** What a new MASTER knows of the firewall before it. The times are monotonic. */
export interface TakeoverFacts {
  readonly from: string;
  readonly group: string;
  readonly status: NodeStatus;
  readonly plan: 'transfer' | 'drain' | null;
  readonly masterAtMs: number;
  /** The wait for a report counts from then. */
  readonly activeAtMs: number;
  /** From the last beacon of another MASTER until `masterAtMs`; null if there was none shortly before. */
  readonly gapMs: number | null;
  /** The newest report of that firewall, also if it has gone since. */
  readonly last: { readonly report: Report; readonly atMs: number } | null;
  /** Its machine answers, but nothing listens on the member port. */
  readonly isPortClosed: boolean;
}

export interface FoundCause {
  readonly cause: FailoverCause;
  /** Replaces the sentence of the cause. */
  readonly text?: string | undefined;
  /** As in a `Failover`. */
  readonly outageMs?: number | null;
  /** A shutdown or a dead port may yet turn out to be behind it. */
  readonly isSymptom?: true;
}

/** By then the former active node has reported what happened to it. */
export const reportMs = 1_000;
/** By then a connection to a firewall without power has timed out. */
export const causeMs = 3_500;
/** The last messages of a firewall without power have been read by then. */
const inFlightMs = 500;
/** keepalived has reacted to a stopped raftwalld by then. */
const stopMs = 20_000;
/** A path that fails is checked more often. */
const recheckMs = 2_500;
/** Every former MASTER has these for a moment. */
const passingReasons = ['catching-up', 'path-pending', 'unconfirmed', 'no-quorum'];

/** Why the traffic has moved; null while that is not clear. It is a pure function. */
export function causeOf(facts: TakeoverFacts, nowMs: number): FoundCause | null {
  const { from, status, last, activeAtMs } = facts;
  const planned = plannedCause(facts);
  if (planned !== null) return planned;
  const member = status.members.find(({ id }) => id === from);
  if (!member?.reachable) return lostCause(facts);
  // The last report of a dead MASTER still has it as MASTER, so only a later one counts.
  const heardAtMs = Math.min(nowMs - (member.lastContactMs ?? 0), last?.atMs ?? nowMs);
  const hasAnswered = nowMs - activeAtMs >= reportMs && heardAtMs - activeAtMs >= inFlightMs;
  if (!hasAnswered) return nowMs - activeAtMs < causeMs ? null : lostCause(facts);
  return withPathFault(reportedCause(facts), facts);
}

function plannedCause(facts: TakeoverFacts): FoundCause | null {
  const { from, group, plan, last, masterAtMs, gapMs } = facts;
  if (plan === 'transfer') return { cause: plan };
  if (last?.report.notReady?.reason === 'storage')
    return { cause: 'not-ready', text: `The storage of ${from} failed.` };
  if (last?.report.plans?.includes('stop') && masterAtMs - last.atMs < stopMs) {
    if (!hasKeepalivedStopped(last.report, group))
      return { cause: 'drain', text: `raftwalld was stopped on ${from}.` };
    const text = `keepalived and raftwalld were stopped on ${from}, as in a shutdown.`;
    return { cause: 'drain', text, outageMs: gapMs };
  }
  if (plan === null) return null;
  const isDrained = last?.report.notReady?.reason === 'drained';
  return { cause: plan, text: isDrained ? `${from} was drained.` : undefined };
}

function lostCause({ from, group, last, gapMs, isPortClosed }: TakeoverFacts): FoundCause {
  // keepalived may stop before raftwalld announces a shutdown.
  if (gapMs !== null && last !== null && hasKeepalivedStopped(last.report, group))
    return { cause: 'keepalived-stopped', outageMs: gapMs };
  // Its kernel may have forwarded until the VIPs moved.
  if (isPortClosed) return { cause: 'node-lost', text: `raftwalld was not running on ${from}.` };
  // A firewall that has sent beacons until the move has failed in another way first.
  return { cause: 'node-lost', outageMs: gapMs !== null && gapMs > beaconMs ? gapMs : null };
}

function reportedCause({ from, group, status, last, gapMs }: TakeoverFacts): FoundCause {
  if (status.vrrp === null) return { cause: 'leader-change' };
  if (last === null) return { cause: 'unknown' };
  const { problems, vrrp, notReady, notReadyReason } = last.report;
  if (hasKeepalivedStopped(last.report, group))
    return { cause: 'keepalived-stopped', outageMs: gapMs, isSymptom: true };
  const fault = problems.find(({ code }) => code === 'vrrp-fault');
  if (fault) return { cause: 'vrrp-fault', text: fault.message, outageMs: gapMs, isSymptom: true };
  if (vrrp[group] === 'MASTER') return { cause: 'split-brain', isSymptom: true };
  if (notReadyReason === null)
    return { cause: policyOf(status.vrrp.mode).needsLease ? 'leader-change' : 'vrrp-priority' };
  if (passingReasons.includes(notReady?.reason ?? ''))
    return { cause: 'not-ready', isSymptom: true };
  return { cause: 'not-ready', text: `${from} was not ready: ${notReadyReason}.` };
}

function withPathFault(found: FoundCause, { group, last, masterAtMs }: TakeoverFacts): FoundCause {
  const { cause, outageMs } = found;
  const fault = last?.report.pathFault;
  if (!last || !fault?.groups.includes(group)) return found;
  const isOver = last.atMs - fault.seenAgoMs < masterAtMs - recheckMs;
  if (isOver || cause === 'keepalived-stopped' || cause === 'vrrp-priority') return found;
  const sinceMs = fault.workedAgoMs === null ? masterAtMs : last.atMs - fault.workedAgoMs;
  const failedMs = sinceMs < masterAtMs ? masterAtMs - sinceMs : null;
  return { cause, text: `${fault.message}.`, outageMs: failedMs ?? outageMs ?? null };
}

function hasKeepalivedStopped({ vrrp, problems }: Report, group: string): boolean {
  return vrrp[group] === 'STOP' || problems.some(({ code }) => code === 'keepalived-stopped');
}
