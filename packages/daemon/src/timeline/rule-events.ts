import type { RulesetTexts } from '../rules/rule-lines.ts';
import { tablesOf } from '../rules/rule-lines.ts';
import type { RulesetWatch } from '../rules/ruleset-watch.ts';
import { coalesced, inSlices } from '../runtime/pacing.ts';
import type { EventStore } from './event-store.ts';
import type { NewEvent } from './stored-event.ts';

/** Of the added lines, and of the removed ones. */
const sampleMax = 2;

/** Records each change of the rules. It uses the listings that the comparison of the members needs anyway. */
export function recordRuleChanges(
  ruleset: Pick<RulesetWatch, 'texts' | 'error' | 'changedAtMs' | 'onChange'>,
  vips: () => readonly string[],
  store: Pick<EventStore, 'add'>,
  onChange: () => void = () => undefined,
): void {
  let last: Pick<RulesetWatch, 'texts' | 'error'> = { texts: ruleset.texts, error: ruleset.error };
  const check = async (): Promise<void> => {
    const { texts, error, changedAtMs } = ruleset;
    const before = last;
    // A listing that has failed lacks rules which are still there.
    if (texts === null || (before.texts !== null && error !== null && error !== before.error))
      return;
    last = { texts, error };
    if (before.texts === null || error !== before.error) return;
    const event = await inSlices(changeOf(before.texts, texts, vips()));
    if (event === null) return;
    store.add({ ...event, atMs: changedAtMs });
    onChange();
  };
  ruleset.onChange(coalesced(check));
}

function* changeOf(
  before: RulesetTexts,
  after: RulesetTexts,
  vips: readonly string[],
): Generator<void, NewEvent | null> {
  const oldTables = yield* tablesOf(before, vips);
  const newTables = yield* tablesOf(after, vips);
  const changed: string[] = [];
  let added: string[] = [];
  let removed: string[] = [];
  for (const name of new Set([...oldTables.keys(), ...newTables.keys()])) {
    const oldLines = oldTables.get(name) ?? [];
    const newLines = newTables.get(name) ?? [];
    if (oldLines.length === newLines.length && oldLines.every((it, at) => it === newLines[at]))
      continue;
    changed.push(name);
    added = added.concat(yield* onlyIn(newLines, oldLines));
    removed = removed.concat(yield* onlyIn(oldLines, newLines));
  }
  if (changed.length === 0) return null;
  const tables = changed.join(', ');
  const lines = added.length + removed.length;
  const counts =
    lines === 0 ? 'their order is new' : `${added.length} added, ${removed.length} removed`;
  return {
    kind: 'rules',
    // An operator's change must not get lost among those that fail2ban makes to its own chain.
    topic: `${String(lines).length} ${(added[0] ?? removed[0])?.split(' ')[1]} ${tables}`,
    message: `The rules changed in ${tables}: ${counts}.`,
    sample: [
      ...added.slice(0, sampleMax).map((it) => `added: ${it}`),
      ...removed.slice(0, sampleMax).map((it) => `removed: ${it}`),
    ],
    details: { tables, added: added.length, removed: removed.length },
  };
}

/** Each line of `others` cancels one equal line. It yields after each line. */
function* onlyIn(lines: readonly string[], others: readonly string[]): Generator<void, string[]> {
  const counts = new Map<string, number>();
  for (const line of others) {
    counts.set(line, (counts.get(line) ?? 0) + 1);
    yield;
  }
  const own: string[] = [];
  for (const line of lines) {
    const count = counts.get(line) ?? 0;
    if (count === 0) own.push(line);
    else counts.set(line, count - 1);
    yield;
  }
  return own;
}
