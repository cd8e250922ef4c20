import type { Proof, ProofResult } from '../../views/health.ts';
import type { MemberStatus } from '../../views/status.ts';
import type { ProofFailure } from '../proof/proof-messages.ts';

/** A proof is made every two seconds. */
const freshMs = 5_000;
/** By then a daemon that has started has been checked, and the result has been reported. */
export const firstProofMs = 4_000;
const none: ProofResult = { ageMs: null, delayMs: null, failure: null };
const stale: ProofFailure = { reason: 'stale', failure: 'its last proof is older than 5 seconds' };

/** The checks that one firewall has made. */
export interface ReportedProofs {
  readonly atMs: number;
  /** By standby. */
  readonly proofs: Readonly<Record<string, ProofResult>>;
}

/** By the firewall that made them. */
type AllProofs = ReadonlyMap<string, ReportedProofs>;

/** Combines the proofs that the firewalls report. A standby needs one from each active node, and no failure from any firewall. */
export function withProofs(
  members: readonly MemberStatus[],
  all: AllProofs,
  nowMs: number,
  isStarting: (member: string) => boolean = () => false,
): MemberStatus[] {
  return members.map((member) => {
    const found = proofOf(member, members, all, nowMs);
    // Until a member that has returned sends a report, its proof and its readiness in the log may be from before.
    const isUnconfirmed = found !== null && !all.has(member.id);
    const isOutdated = isUnconfirmed || (found?.state === 'failed' && isStarting(member.id));
    const proof: Proof | null = isOutdated ? { ...none, state: 'pending' } : found;
    return { ...member, proof };
  });
}

function proofOf(
  member: MemberStatus,
  members: readonly MemberStatus[],
  all: AllProofs,
  nowMs: number,
): Proof | null {
  if (member.witness || member.trial || !member.reachable) return null;
  const others = members.filter(({ id, reachable }) => reachable && id !== member.id);
  const actives = others.filter(({ state }) => state === 'active');
  const required = actives.map(({ id }) => resultOf(all.get(id), member.id, nowMs));
  const reported = others.map(({ id }) => resultOf(all.get(id), member.id, nowMs));
  const [ageMs, delayMs] = [worst(required, 'ageMs'), worst(required, 'delayMs')];
  const failed =
    reported.find(({ failure }) => failure !== null) ?? ((ageMs ?? 0) > freshMs ? stale : null);
  if (failed !== null) return { ...failed, state: 'failed', ageMs, delayMs };
  if (actives.length === 0) return null;
  return { state: ageMs === null ? 'pending' : 'fresh', ageMs, delayMs, failure: null };
}

function resultOf(
  reported: ReportedProofs | undefined,
  standby: string,
  nowMs: number,
): ProofResult {
  const { atMs = nowMs, proofs = {} } = reported ?? {};
  const result = Object.hasOwn(proofs, standby) ? proofs[standby]! : none;
  if (result.ageMs === null) return result;
  return { ...result, ageMs: Math.round(result.ageMs + nowMs - atMs) };
}

function worst(results: readonly ProofResult[], field: 'ageMs' | 'delayMs'): number | null {
  const values = results.flatMap((it) => it[field] ?? []);
  return values.length > 0 && values.length === results.length ? Math.max(...values) : null;
}
