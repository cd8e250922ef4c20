import type { Problem } from '../../views/health.ts';
import { differenceKinds } from './difference-kinds.ts';
import { failoverKinds } from './failover-kinds.ts';
import { fileKinds } from './file-kinds.ts';
import { flowKinds } from './flow-kinds.ts';
import { harmKinds } from './harm-kinds.ts';
import { hostKinds } from './host-kinds.ts';
import { memberKinds } from './member-kinds.ts';
import { pathKinds } from './path-kinds.ts';
import type { ProblemKind } from './problem-kind.ts';
import { sharedStateKinds } from './shared-state-kinds.ts';
import { steeringKinds } from './steering-kinds.ts';

/** The codes are public: they are never renamed or reused. */
export type HealthCode = keyof (typeof memberKinds &
  typeof failoverKinds &
  typeof pathKinds &
  typeof differenceKinds &
  typeof flowKinds &
  typeof fileKinds &
  typeof steeringKinds &
  typeof sharedStateKinds &
  typeof harmKinds &
  typeof hostKinds);

export const problemKinds: Readonly<Record<HealthCode, ProblemKind>> = {
  ...memberKinds,
  ...failoverKinds,
  ...pathKinds,
  ...differenceKinds,
  ...flowKinds,
  ...fileKinds,
  ...steeringKinds,
  ...sharedStateKinds,
  ...harmKinds,
  ...hostKinds,
};

/** A member of a newer release may report a code that this one lacks. */
export function kindOf(code: string): ProblemKind | undefined {
  return Object.hasOwn(problemKinds, code) ? problemKinds[code as HealthCode] : undefined;
}

/** The row of a problem: that of its code, with the fields that its reason replaces. */
export function rowOf({ code, reason }: Pick<Problem, 'code' | 'reason'>): Partial<ProblemKind> {
  const kind = kindOf(code);
  const variant = reason === undefined ? undefined : kind?.reasons?.[reason];
  return variant === undefined ? (kind ?? {}) : { ...kind, ...variant };
}

/** @param codes As in a `Cause`. */
export function isAmong(
  { code, reason }: Problem,
  codes: readonly string[],
  reasons?: readonly string[],
): boolean {
  const kind = kindOf(code);
  const family = kind?.isConnection ? 'connection' : kind?.blocksTakeover ? 'blocker' : code;
  return (
    (codes.includes(code) || codes.includes(family)) && (reasons?.includes(reason ?? '') ?? true)
  );
}

export interface FactDetails {
  readonly reason?: string | undefined;
  readonly peers?: readonly string[] | undefined;
  readonly sides?: Problem['sides'];
  /** Replaces that of the registry, where the check knows the exact change to make. */
  readonly remedy?: string | undefined;
}

/**
 * A fact that a check has found, with the severity and the texts of its row.
 *
 * @param member The member that has the problem; null for the cluster.
 * @param message Only for the operator. No code reads it.
 */
export function problem(
  code: HealthCode,
  member: string | null,
  message: string,
  details: FactDetails = {},
): Problem {
  const { reason, peers = [], sides } = details;
  const fact = {
    code,
    member,
    ...(reason !== undefined && { reason }),
    ...(peers.length > 0 && { peers }),
    ...(sides !== undefined && { sides }),
  };
  const { severity, cause, remedy } = { ...problemKinds[code], ...rowOf(fact) };
  return { ...fact, severity, message, cause, remedy: details.remedy ?? remedy };
}
