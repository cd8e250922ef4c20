import type { RulesRevision } from '@raftwall/admin-api';
import { RefusalError, type SettingsRevision } from '@raftwall/replicator';
import { rulesetOf } from '../managed-rules/ruleset.ts';

const formerRules =
  'To return to the rules from before the first revision, apply /etc/nftables.conf.before-raftwall';

/** The revisions that have brought a ruleset, oldest first. The oldest one may only have kept an earlier one. */
export function rulesRevisions(history: readonly SettingsRevision[]): SettingsRevision[] {
  return history.filter((it, at) => rulesetOf(it)?.id !== rulesetOf(history[at - 1])?.id);
}

export function rulesRevisionOf(it: SettingsRevision): RulesRevision {
  const { revision, atMs, by, summary } = it;
  return { revision, atMs, by, summary, message: rulesetOf(it)!.message ?? null };
}

/** @param wanted default: the newest one with other rules @throws {RefusalError} If it has no ruleset. */
export function rollbackTarget(
  history: readonly SettingsRevision[],
  wanted: number | undefined,
): SettingsRevision {
  const revisions = rulesRevisions(history);
  const target =
    wanted === undefined
      ? revisions.findLast((it) => differ(it, revisions.at(-1)!))
      : history.find((it) => it.revision === wanted);
  if (target?.rules !== undefined) return target;
  const what = wanted === undefined ? 'no earlier ruleset' : `no ruleset in revision ${wanted}`;
  const numbers = revisions.map(({ revision }) => revision).join(', ');
  const known = numbers === '' ? '' : `. Revisions of the rules: ${numbers}`;
  const former = wanted === undefined ? `. ${formerRules}` : '';
  throw new RefusalError('invalid-rules', `the history has ${what}${known}${former}`);
}

/** The repair of a change by hand is a revision too, with the same rules. */
function differ(left: SettingsRevision, right: SettingsRevision): boolean {
  const [one, other] = [rulesetOf(left)!, rulesetOf(right)!];
  return one.data !== other.data || one.local !== other.local;
}
