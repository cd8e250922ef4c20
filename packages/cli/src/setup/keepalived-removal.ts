import { readFileSync, realpathSync } from 'node:fs';
import type { DaemonConfig, VrrpOptions } from '@raftwall/daemon/config';
import {
  all,
  descendants,
  firstBackupsOf,
  KeepalivedConfError,
  type KeepalivedSource,
  readKeepalivedSource,
  type Statement,
  scriptsReading,
  withoutMarks,
} from '@raftwall/keepalived/conf';
import { CommandError } from '../errors.ts';
import { type FileChange, keepalivedChanges } from './file-changes.ts';
import { addedHeading } from './keepalived-edits.ts';
import type { Machine } from './machine.ts';
import { SourceEditor } from './source-editor.ts';
import { usesKeepalived } from './startup.ts';

/** The statements that the setup adds or changes, by their block. */
const editedKeywords: Readonly<Record<string, readonly string[]>> = {
  global_defs: [
    'vrrp_higher_prio_send_advert',
    'vrrp_notify_priority_changes',
    'enable_script_security',
  ],
  vrrp_sync_group: ['sync_group_tracking_weight'],
  vrrp_instance: ['priority', 'state', 'notify_priority_changes'],
};

/** The files that the setup has changed, by path: before it, and as it wrote them. */
export interface SetupEdits {
  readonly before: ReadonlyMap<string, Buffer>;
  readonly after: ReadonlyMap<string, Buffer>;
}

/** @throws {CommandError} If keepalived's files cannot be edited. */
export function removalChanges(
  config: DaemonConfig,
  { keepalivedFile, keepalivedId }: Machine,
  edits: SetupEdits | null = null,
): readonly FileChange[] {
  if (!usesKeepalived(config)) return [];
  try {
    return keepalivedChanges(
      withoutRaftwall(readKeepalivedSource(keepalivedFile, keepalivedId), config.vrrp!, edits),
      keepalivedFile,
      'with-raftwall',
    );
  } catch (cause) {
    if (!(cause instanceof KeepalivedConfError)) throw cause;
    throw new CommandError(
      cause.message,
      "Nothing was changed. Check --keepalived, or remove raftwall's lines by hand.",
      { cause },
    );
  }
}

/**
 * Undoes the edits of the setup, and keeps the operator's later ones. The old values come from `edits`, or else from the first backups.
 * @returns the new content of each changed file
 * @throws {KeepalivedConfError}
 */
export function withoutRaftwall(
  source: KeepalivedSource,
  vrrp: VrrpOptions,
  edits: SetupEdits | null = null,
): ReadonlyMap<string, Buffer> {
  const topOf = (contents: SetupEdits['before']): readonly Statement[] =>
    readKeepalivedSource(source.file, source.configId, contents).top;
  const editor = new SourceEditor(source.top);
  const removed = new Set(ownStatements(source, vrrp));
  const before = removed.size === 0 ? null : edits ? topOf(edits.before) : originalOf(source);
  const written = edits && topOf(edits.after);
  if (before !== null)
    for (const head of source.top)
      for (const it of restore(head, before, written, editor, vrrp)) removed.add(it);
  const isGone = (it: Statement): boolean =>
    removed.has(it) || (it.body.length > 0 && it.body.every(isGone));
  const remove = (statements: readonly Statement[]): void => {
    for (const it of statements) {
      if (isGone(it)) editor.remove(it);
      else remove(it.body);
    }
  };
  remove(source.top);
  const edited = editor.result();
  const heading = new RegExp(`${addedHeading}(?:\\r?\\n){1,2}`, 'g');
  return new Map(
    source.files
      .map((it) => realpathSync.native(it))
      .flatMap((path) => {
        const present = readFileSync(path);
        const marked = (edited.get(path) ?? present).toString('latin1');
        const text = withoutMarks(marked.replace(heading, ''));
        const isUntouched = edits?.after.get(path)?.equals(present);
        const content = isUntouched ? edits!.before.get(path)! : Buffer.from(text, 'latin1');
        return content.equals(present) ? [] : [[path, content] as const];
      }),
  );
}

function ownStatements(
  { top, conf }: KeepalivedSource,
  { groups, fifo }: VrrpOptions,
): Statement[] {
  const paths = groups.map(({ trackFile }) => trackFile);
  const files = conf.trackFiles
    .filter(({ file }) => paths.some((it) => it === file))
    .map(({ name }) => name);
  const scripts = paths.flatMap((path) => scriptsReading(conf, path)).map(({ name }) => name);
  const inner = descendants(top.flatMap(({ body }) => body));
  const entries = (list: string, names: readonly string[]): Statement[] =>
    all(inner, list).flatMap(({ body }) => all(body, ...names));
  return [
    ...all(top, 'track_file', 'vrrp_track_file').filter(({ words }) => files.includes(words[0]!)),
    ...all(top, 'vrrp_script').filter(({ words }) => scripts.includes(words[0]!)),
    ...entries('track_file', files),
    ...entries('track_script', scripts),
    ...all(inner, 'vrrp_notify_fifo', 'notify_fifo').filter(({ words }) => words[0] === fifo),
  ];
}

/** null for a generated file, and for one that was edited by hand. */
function originalOf({ file, files, configId }: KeepalivedSource): readonly Statement[] | null {
  const backups = firstBackupsOf(file, files);
  return backups.size === 0 ? null : readKeepalivedSource(file, configId, backups).top;
}

/** Gives the block its old values. @returns the statements that the setup has added */
function restore(
  head: Statement,
  before: readonly Statement[],
  written: readonly Statement[] | null,
  editor: SourceEditor,
  { groups }: VrrpOptions,
): Statement[] {
  const { keyword, words, body } = head;
  const blocksIn = (top: readonly Statement[]): Statement[] =>
    all(top, keyword).filter((it) => it.words[0] === words[0]);
  const old = blocksIn(before);
  if (old.length === 0 && keyword !== 'global_defs') {
    const isOurs =
      keyword === 'vrrp_sync_group' && groups.some(({ instance }) => instance.name === words[0]);
    return isOurs &&
      body.every((it) =>
        /^(?:group|sync_group_tracking_weight|track_file|track_script)$/.test(it.keyword),
      )
      ? [head]
      : [];
  }
  return (editedKeywords[keyword] ?? []).flatMap((name) => {
    const [now, was] = [
      all(body, name).at(-1),
      all(
        old.flatMap((it) => it.body),
        name,
      ).at(-1),
    ];
    if (now === undefined || now.words.join() === was?.words.join()) return [];
    const ours =
      written === null
        ? now
        : all(
            blocksIn(written).flatMap((it) => it.body),
            name,
          ).at(-1);
    if (now.words.join() !== ours?.words.join()) {
      // The operator has edited it since. A priority was on raftwall's scale, so it keeps its distance from that.
      const moved = Number(was?.words[0] ?? 100) + Number(now.words[0]) - Number(ours?.words[0]);
      if (name === 'priority' && Number.isInteger(moved))
        editor.replace(now, `priority ${Math.max(1, Math.min(254, moved))}`);
      return [];
    }
    if (was === undefined || keyword === 'global_defs') return now;
    editor.replace(now, [name, ...was.words].join(' '));
    return [];
  });
}
