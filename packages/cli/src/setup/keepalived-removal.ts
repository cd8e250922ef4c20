import { existsSync, readdirSync, readFileSync, realpathSync } from 'node:fs';
import { rm, rmdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { DaemonConfig, VrrpOptions } from '@raftwall/daemon/config';
import {
  firstBackupsOf,
  isOwnFile,
  KeepalivedConfError,
  type KeepalivedSource,
  ownDirectoryOf,
  readKeepalivedSource,
  type Statement,
  withoutMarks,
} from '@raftwall/keepalived/conf';
import { CommandError } from '../errors.ts';
import { type FileChange, keepalivedChanges } from './file-changes.ts';
import { addedHeading, inlineStatements } from './inline-lines.ts';
import type { Machine } from './machine.ts';
import { OldValues } from './old-values.ts';
import type { Services } from './services.ts';
import { SourceEditor } from './source-editor.ts';
import { usesKeepalived } from './startup.ts';
import type { Step } from './steps.ts';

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

/** It follows the reload of keepalived, which tracks the offset's file until then. None if raftwall has no files there. */
export function ownFilesStep({ keepalivedFile }: Machine, services: Services | null): Step[] {
  const directory = ownDirectoryOf(keepalivedFile);
  const names = existsSync(directory) ? readdirSync(directory) : [];
  const paths = names.map((it) => join(directory, it)).filter(isOwnFile);
  const run = async (): Promise<void> => {
    for (const path of paths) await rm(path, { force: true });
    if (paths.length === names.length) await rmdir(directory);
  };
  const text = `Delete raftwall's files in ${directory}`;
  return paths.length > 0 ? [{ text, run: services && run }] : [];
}

/**
 * Undoes the edits of the setup, and keeps the operator's later ones. The old values come from `edits`, or else from the first backups.
 * raftwall's own files are emptied, because a template keeps including them.
 * @returns the new content of each changed file
 * @throws {KeepalivedConfError}
 */
export function withoutRaftwall(
  { file, configId, files }: KeepalivedSource,
  vrrp: VrrpOptions,
  edits: SetupEdits | null = null,
): ReadonlyMap<string, Buffer> {
  const paths = files.map((it) => realpathSync.native(it));
  const emptied = new Map(paths.filter(isOwnFile).map((it) => [it, Buffer.alloc(0)]));
  const siteWith = (contents: SetupEdits['before']): KeepalivedSource =>
    readKeepalivedSource(file, configId, new Map([...contents, ...emptied]));
  const source = siteWith(new Map());
  const editor = new SourceEditor(source.top);
  const trackFiles = vrrp.groups.map(({ trackFile }) => trackFile);
  const inline = inlineStatements(source, trackFiles, vrrp.fifo);
  const originals = edits?.before ?? firstBackupsOf(file, files);
  const before = originals.size > 0 ? siteWith(originals) : null;
  const isSetUp = inline.length + source.ownIncludes.length > 0;
  const added: Statement[] = [];
  if (before !== null && isSetUp) {
    const wasInline = inline.length > 0 || readFileSync(file).includes(addedHeading);
    const versions = { present: source, before, written: edits && siteWith(edits.after) };
    added.push(...new OldValues(versions, editor, vrrp).restore(wasInline));
  }
  editor.removeAll([...inline, ...added]);
  const known = (before ?? source).ownIncludes.map(({ path }) => path);
  for (const it of source.ownIncludes) if (!known.includes(it.path)) editor.removeLine(it);
  const edited = editor.result();
  const heading = new RegExp(`${addedHeading}(?:\\r?\\n){1,2}`, 'g');
  return new Map(
    paths.flatMap((path) => {
      const present = readFileSync(path);
      const marked = (emptied.get(path) ?? edited.get(path) ?? present).toString('latin1');
      const text = withoutMarks(marked.replace(heading, ''));
      const isUntouched = !isOwnFile(path) && edits?.after.get(path)?.equals(present);
      const content = isUntouched ? edits!.before.get(path)! : Buffer.from(text, 'latin1');
      return content.equals(present) ? [] : [[path, content] as const];
    }),
  );
}
