import type { Problem } from '@raftwall/replicator';
import { type HealthCode, problemKinds, rowOf } from '@raftwall/replicator/health';

/** How bad it is: an `error` loses flows or stops replication, a `warning` may, `ok` was checked and is right, `skipped` was not checked. */
export type Severity = 'ok' | 'skipped' | 'warning' | 'error';

/** One thing that was looked at. */
export interface Finding {
  /** Name of the check, for scripts; `area.what`. */
  readonly check: string;
  /** Of a warning or an error; the troubleshooting page lists the codes. */
  readonly code?: string;
  /** A fixed name, where the code has several reasons. */
  readonly reason?: string;
  readonly severity: Severity;
  /** What was found, one sentence. */
  readonly found: string;
  /** What that means for flows; empty when it is right. */
  readonly meaning: string;
  /** How to fix it; empty if the check has passed. */
  readonly remedy: string;
}

export function ok(check: string, found: string): Finding {
  return { check, severity: 'ok', found, meaning: '', remedy: '' };
}

/** A check that has no result here. A healthy site may have these, so it is no warning. */
export function skipped(check: string, found: string): Finding {
  return { ...ok(check, found), severity: 'skipped' };
}

/** Only for the operator. The registry has the defaults. */
type Texts = Pick<Finding, 'found'> & Partial<Pick<Finding, 'meaning' | 'remedy'>>;

/** A fact that a check has found, with the severity and the check name of its row in the registry. */
export function failed(code: HealthCode, reason: string | null, texts: Texts): Finding {
  const fact = { code, ...(reason !== null && { reason }) };
  const row = { ...problemKinds[code], ...rowOf(fact) };
  const { found, meaning = row.cause, remedy = row.remedy } = texts;
  const check = row.localCheck ?? checkOf(fact);
  return { check, ...fact, severity: row.severity, found, meaning, remedy };
}

/** The check under which `doctor` lists a problem that the daemon reports. */
export function checkOf(problem: Pick<Problem, 'code' | 'reason'>): string {
  return rowOf(problem).check ?? 'daemon.health';
}

/** All troubles, or that there are none. */
export function orOk(check: string, troubles: readonly Finding[], found: string): Finding[] {
  return troubles.length === 0 ? [ok(check, found)] : [...troubles];
}
