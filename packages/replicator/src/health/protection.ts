import type { Protection, SessionCounts } from '../views/coverage.ts';

/** An interface or a route that a standby has not tested. */
export interface UntestedPlace {
  readonly member: string;
  /** A sentence that names the standby and the place. */
  readonly message: string;
}

/** What is known of one session, or of several that are alike. */
export interface SessionFacts {
  /** It has a reason of its own to be lost, it has no standby, or a risk concerns all sessions. */
  readonly isAtRisk: boolean;
  /** On its path, of any firewall. */
  readonly untested: readonly UntestedPlace[];
  /** The ready standbys. VRRP may choose any of them. */
  readonly standbys: readonly string[];
}

/** The one decision behind the verdict, the coverage, `explain` and the metrics. It is a pure function. */
export function protectionOf(facts: SessionFacts): Protection {
  if (facts.isAtRisk) return 'unprotected';
  return untestedPlacesOf(facts).length > 0 ? 'unproven' : 'protected';
}

/** The untested places of the firewalls that could take the session over. */
export function untestedPlacesOf({
  untested,
  standbys,
}: Omit<SessionFacts, 'isAtRisk'>): UntestedPlace[] {
  return untested.filter(({ member }) => standbys.includes(member));
}

export function countSessions(
  classes: readonly (SessionFacts & { readonly flows: number })[],
): SessionCounts {
  const counts = { protected: 0, unproven: 0, unprotected: 0 };
  for (const it of classes) counts[protectionOf(it)] += it.flows;
  return counts;
}
