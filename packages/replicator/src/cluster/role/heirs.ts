import type { ConsensusMember, ConsensusStatus } from '../../base/ports.ts';
import { isWitness } from '../log/cluster-state.ts';
import { activeOf, type LogView } from './state.ts';

/**
 * The candidates for leadership in this member's place, the best first: ready, then in sync, then active, then with the longest log.
 * A witness is no candidate, because it would pass leadership on.
 */
export function heirs(
  { members }: ConsensusStatus,
  state: LogView,
  self: string,
): readonly string[] {
  const holders = new Set(state.groups().map(activeOf));
  const rank = ({ id, matchIndex }: ConsensusMember): readonly number[] => [
    Number(state.member(id)?.ready === true),
    Number(state.member(id)?.synced === true),
    Number(holders.has(id)),
    matchIndex ?? 0,
  ];
  const isFit = ({ id, role, reachable }: ConsensusMember): boolean =>
    id !== self && role !== 'learner' && reachable && !isWitness(state.member(id));
  return members
    .filter(isFit)
    .sort((left, right) => compareRanks(rank(right), rank(left)))
    .map(({ id }) => id);
}

function compareRanks(left: readonly number[], right: readonly number[]): number {
  const place = left.findIndex((value, i) => value !== right[i]);
  return place < 0 ? 0 : left[place]! - right[place]!;
}
