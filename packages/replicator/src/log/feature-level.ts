import { RefusalError } from '../errors.ts';
import type { Clock } from '../ports.ts';
import { until } from '../tasks.ts';
import type { ClusterState } from './cluster-state.ts';
import { CommandKind } from './command-kind.ts';

/**
 * What this program understands in the log. 0: kinds up to `rollCall`. 1: surveys, comparison flow by flow, progress of members that
 * join, preparation of planned moves, and members that are removed are forgotten. 2: questions and answers, the active node
 * reports whether its kernel is in the log, and standbys report the flows that they forward. 3: token records, generations, the steering map, settings, sets and compressed batches.
 * 4: the rows of sets have their source, steering has a home bucket, and a batch lists closed connections without giving them rows.
 * 5: the rows of sets tell a known declaration from a guessed one.
 * A program reads every level up to its own (ADR 5).
 */
export const ownFeatureLevel = 5;
export const closedListLevel = 4;

/** The level from which on a kind of command may stand in the log. */
export function featureLevelOf(kind: number): number {
  if (kind >= CommandKind.token) return 3;
  if (kind >= CommandKind.question) return 2;
  return kind >= CommandKind.survey ? 1 : 0;
}

/** Whether every member can read a command of this kind. */
export function isAgreed(state: ClusterState, kind: number): boolean {
  return state.featureLevel >= featureLevelOf(kind);
}

/** Members that have just been started together agree on their level within this time. */
const agreementMs = 3_000;

/**
 * Waits for the agreement of a cluster that has just started.
 *
 * @param what What is asked for, as the subject of a sentence.
 * @param members Ids of the present members.
 * @throws {RefusalError} If a member could not read a command of this kind.
 */
export async function requireAgreed(
  { state, clock }: { readonly state: ClusterState; readonly clock: Clock },
  kind: number,
  what: string,
  members: readonly string[],
): Promise<void> {
  await until(clock, () => isAgreed(state, kind), { timeoutMs: agreementMs });
  if (isAgreed(state, kind)) return;
  const level = featureLevelOf(kind);
  const older = members.filter((id) => (state.member(id)?.featureLevel ?? 0) < level);
  const next =
    older.length === 0
      ? 'they are about to agree, so try again'
      : `upgrade or start raftwalld on ${older.join(', ')}`;
  throw new RefusalError(
    'unsupported',
    `${what} needs a release that supports it on all members: ${next}`,
  );
}
