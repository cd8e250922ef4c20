import type { RulesRevision } from '@raftwall/admin-api';
import { RefusalError, type SettingsRevision } from '@raftwall/replicator';
import { rulesetOf } from '../managed-rules/ruleset.ts';

/** The revisions that have brought a ruleset, oldest first. The oldest one may only have kept an earlier one. */
export function rulesRevisions(history: readonly SettingsRevision[]): SettingsRevision[] {
  return history.filter((it, at) => rulesetOf(it)?.id !== rulesetOf(history[at - 1])?.id);
}

export function rulesRevisionOf(it: SettingsRevision): RulesRevision {
  const { revision, atMs, by, summary } = it;
  return { revision, atMs, by, summary, message: rulesetOf(it)!.message ?? null };
}

/** @param wanted default: the one before the last change of the rules @throws {RefusalError} If it has no ruleset. */
export function rollbackTarget(
  history: readonly SettingsRevision[],
  wanted: number | undefined,
): SettingsRevision {
  const revisions = rulesRevisions(history);
  const target =
    wanted === undefined ? revisions.at(-2) : history.find((it) => it.revision === wanted);
  if (target?.rules !== undefined) return target;
  const what = wanted === undefined ? 'no earlier ruleset' : `no ruleset in revision ${wanted}`;
  const numbers = revisions.map(({ revision }) => revision).join(', ');
  const known = numbers === '' ? '' : `. Revisions of the rules: ${numbers}`;
  throw new RefusalError('invalid-rules', `the history has ${what}${known}`);
}
