import { proofFeatureLevel } from '../../proof/proof-messages.ts';
import type { Proof, ProofResult } from '../../views/health.ts';
import type { MemberStatus } from '../../views/status.ts';

/** A proof is made every two seconds. */
const freshMs = 5_000;
/** By then a daemon that has started has been checked, and the result has been reported. */
export const firstProofMs = 4_000;
const none: ProofResult = { ageMs: null, delayMs: null, failure: null };

interface Reported {
  readonly atMs: number;
  /** By standby. */
  readonly results: ReadonlyMap<string, ProofResult>;
}

/** Combines the proofs that the firewalls report. A standby needs one from each active node, and no failure from any firewall. */
export class ProofBoard {
  /** By the firewall that made them. */
  readonly #reported = new Map<string, Reported>();
  /** By standby. */
  #pendingSinceMs = new Map<string, number>();

  note(prover: string, results: Readonly<Record<string, ProofResult>>, atMs: number): void {
    this.#reported.set(prover, { atMs, results: new Map(Object.entries(results)) });
  }

  withProofs(
    members: readonly MemberStatus[],
    nowMs: number,
    isStarting: (member: string) => boolean = () => false,
  ): MemberStatus[] {
    for (const id of this.#reported.keys()) {
      if (!members.some((it) => it.id === id && it.reachable)) this.#reported.delete(id);
    }
    const before = this.#pendingSinceMs;
    this.#pendingSinceMs = new Map();
    return members.map((member) => {
      const found = this.#proofOf(member, members, nowMs);
      const isOutdated = found?.state === 'failed' && isStarting(member.id);
      const proof: Proof | null = isOutdated ? { ...none, state: 'pending' } : found;
      if (proof?.state !== 'pending') return { ...member, proof };
      const sinceMs = before.get(member.id) ?? nowMs;
      this.#pendingSinceMs.set(member.id, sinceMs);
      const overdue = { state: 'failed', failure: 'the active node reports no check' } as const;
      return { ...member, proof: nowMs - sinceMs > freshMs ? { ...proof, ...overdue } : proof };
    });
  }

  #proofOf(member: MemberStatus, members: readonly MemberStatus[], nowMs: number): Proof | null {
    if (member.witness || member.trial || !member.reachable) return null;
    const others = members.filter(({ id }) => id !== member.id);
    const actives = others.filter(({ state }) => state === 'active');
    const older = [member, ...actives].find((it) => it.featureLevel < proofFeatureLevel);
    if (older && actives.length > 0) {
      return { ...none, state: 'unsupported', failure: `${older.id} runs a release before 0.3.0` };
    }
    const required = actives.map(({ id }) => this.#resultOf(id, member.id, nowMs));
    const reported = others.map(({ id }) => this.#resultOf(id, member.id, nowMs).failure);
    const [ageMs, delayMs] = [worst(required, 'ageMs'), worst(required, 'delayMs')];
    const stale = (ageMs ?? 0) > freshMs ? 'its last proof is older than 5 seconds' : null;
    const failure = reported.find((it) => it !== null) ?? stale;
    if (failure !== null) return { state: 'failed', ageMs, delayMs, failure };
    if (actives.length === 0) return null;
    return { state: ageMs === null ? 'pending' : 'fresh', ageMs, delayMs, failure };
  }

  #resultOf(prover: string, standby: string, nowMs: number): ProofResult {
    const { atMs = nowMs, results } = this.#reported.get(prover) ?? {};
    const result = results?.get(standby) ?? none;
    if (result.ageMs === null) return result;
    return { ...result, ageMs: Math.round(result.ageMs + nowMs - atMs) };
  }
}

function worst(results: readonly ProofResult[], field: 'ageMs' | 'delayMs'): number | null {
  const values = results.flatMap((it) => it[field] ?? []);
  return values.length > 0 && values.length === results.length ? Math.max(...values) : null;
}
