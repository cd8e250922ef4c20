import type { SettingsResult, SettingsView } from '@raftwall/admin-api/client';
import { structuredPatch } from 'diff';
import { stringify } from 'yaml';
import { endedProtections } from '../ended-protections.ts';
import { table } from './table.ts';

/** The time of a diff grows with the square of this. Beyond it, both versions are printed whole. */
const changedLinesMax = 2000;

/** As a settings file. No two sections have the same first key. */
export function sectionsText(sections: SettingsView['sections']): string {
  const parts = Object.entries(sections).map(([name, value]) =>
    name.split('.').reduceRight((inner, key) => ({ [key]: inner }), value),
  );
  return stringify(Object.assign({}, ...parts));
}

export function historyText(history: readonly SettingsView[]): string {
  if (history.length === 0)
    return 'No cluster settings have been applied. Each member runs its own file.\n';
  return historyTable(history);
}

export function historyTable(history: readonly Omit<SettingsView, 'sections'>[]): string {
  const rows = history.map(({ revision, atMs, by, summary }) => [
    String(revision),
    new Date(atMs).toISOString().replace(/\.\d+/, ''),
    by,
    summary,
  ]);
  return table(['REVISION', 'TIME', 'BY', 'CHANGE'], rows);
}

export function changeLines(result: SettingsResult): string[] {
  return [
    ...result.differences.flatMap(differenceLines),
    ...[...result.warnings, ...endedProtections(result)].map((it) => `warning: ${it}`),
  ];
}

export function differenceLines({
  section,
  members,
  before,
  after,
}: SettingsResult['differences'][number]): string[] {
  const textOf = (value: unknown): string => {
    if (section.startsWith('rules')) return String(value);
    return value === null ? '' : stringify(value);
  };
  const [old, next] = [textOf(before), textOf(after)];
  const marked = (sign: string, text: string): string[] =>
    text
      .split('\n')
      .slice(0, -1)
      .map((it) => sign + it);
  const hunks = structuredPatch('', '', old, next, undefined, undefined, {
    context: 6,
    maxEditLength: changedLinesMax,
  })?.hunks ?? [{ lines: [...marked('-', old), ...marked('+', next)] }];
  const lines = hunks.map((it) => it.lines.map((line) => `${line[0]} ${line.slice(1)}`).join('\n'));
  return [`${section} on ${members.join(', ')}:`, lines.join('\n  ...\n'), ''];
}

export function outcomeLines(result: SettingsResult): string[] {
  const { revision, changed, committed, sections, members, differences } = result;
  if (!changed) return [`No change: these are the settings of revision ${revision}.`];
  const done = members
    .flatMap(({ id, reachable, error }) => (reachable && error === null ? id : []))
    .join(', ');
  const source =
    sections.length === 0
      ? 'All settings come from the files again.'
      : `The cluster settings override the files in: ${sections.join(', ')}.`;
  return [
    ...(differences.length === 0 ? ['No running value differs.'] : []),
    ...(committed
      ? [`Revision ${revision} is committed, and in force on ${done || 'no member'}.`, source]
      : [`Checked on ${done}. Nothing was changed.`]),
    ...members.flatMap(({ id, reachable, error }) => {
      if (!reachable)
        return `${id} is unreachable and was not checked.${committed ? ' It applies the settings when it returns.' : ''}`;
      return error === null ? [] : `error: not in force on ${id}: ${error}`;
    }),
  ];
}
