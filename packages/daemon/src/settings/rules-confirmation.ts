import { setTimeout as sleep } from 'node:timers/promises';
import { RefusalError } from '@raftwall/replicator';
import type { Verdict } from '../managed-rules/evidence/verdict.ts';
import type { RulesChange } from '../managed-rules/rules-keeper.ts';
import { changeText, rulesetOf } from '../managed-rules/ruleset.ts';
import type { RevisionLog } from './revision-log.ts';
import type { TextDifference } from './rules-proposals.ts';
import { settingsOf } from './running-config.ts';

/** A busy cluster may be without a leader for so long. The firewalls refuse a cancellation for longer. */
const commitMs = 20_000;
const retryMs = 250;

/** The line of the history. @param confirmer an author */
export function summaryOf(
  { by, action = 'apply', message }: RulesChange,
  confirmer: string,
  differences: readonly TextDifference[],
  { reasons, loss }: Verdict,
): string {
  const joined = (side: 'before' | 'after'): string => differences.map((it) => it[side]).join('');
  const verb = confirmer === by ? action : `${action}, confirmed by ${confirmer}`;
  return [
    `${verb}: ${changeText(joined('before'), joined('after'))}`,
    ...(message === undefined ? [] : [`"${message}"`]),
    ...(reasons.length > 0 ? ['forced'] : []),
    ...new Set([...reasons, ...(loss === null ? [] : [loss])]),
  ].join('; ');
}

/**
 * Makes the change a revision. After an attempt without an answer, the log shows whether it was committed.
 * @returns its number
 * @throws {RefusalError} If other rules came first, or the quorum stays away.
 */
export async function commitRules(
  revisions: Pick<RevisionLog, 'newest' | 'append'>,
  { ruleset, base, by }: RulesChange,
  summary: string,
): Promise<number> {
  const attempt = async (): Promise<number | null> => {
    const newest = await revisions.newest();
    const confirmed = rulesetOf(newest)?.id ?? null;
    if (confirmed === ruleset.id) return newest!.revision;
    if (confirmed !== base) return null;
    const { sections } = settingsOf(newest);
    return await revisions.append(newest, { by, summary, sections, ruleset });
  };
  const endMs = performance.now() + commitMs;
  while (performance.now() < endMs) {
    const revision = await attempt().catch((error) =>
      error instanceof RefusalError ? sleep(retryMs) : Promise.reject(error),
    );
    if (revision === null)
      throw new RefusalError('busy', 'other rules were confirmed first, so these were not');
    if (revision !== undefined) return revision;
  }
  throw new RefusalError(
    'no-quorum',
    'the quorum was lost during the confirmation, which may still take effect. When the quorum is back, check raftwall rules history',
  );
}
