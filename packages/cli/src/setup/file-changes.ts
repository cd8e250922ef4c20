import { existsSync, readFileSync, statSync } from 'node:fs';
import { chmod, chown, mkdir, rm, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { type FileRights, replaceFile } from '@raftwall/daemon/setup';
import {
  backupOf,
  delayMarks,
  disabledMark,
  isOwnFile,
  redactedLines,
  withoutMarks,
} from '@raftwall/keepalived/conf';
import { FILE_HEADERS_ONLY, formatPatch, structuredPatch } from 'diff';
import { CommandError } from '../errors.ts';
import type { Undo } from './undo.ts';

/** A file that the operator is shown before it is written. */
export interface FileChange {
  readonly path: string;
  /** Null: the file is new. */
  readonly before: Buffer | null;
  readonly after: Buffer;
  readonly rights: FileRights;
  readonly backup: string | null;
}

/**
 * Changes of keepalived's files, which keep their modes and owners. The backups are beside the main file, because an include may
 * match every file beside an included one. For a file that is included from there too, a leading dot hides the backup from wildcards.
 */
export function keepalivedChanges(
  contents: ReadonlyMap<string, Buffer>,
  mainFile: string,
  suffix?: string,
): readonly FileChange[] {
  const backups: string[] = [];
  return [...contents].map(([path, after]) => {
    const before = existsSync(path) ? readFileSync(path) : null;
    if (before === null || isOwnFile(path))
      return { path, before, after, rights: { mode: 0o644 }, backup: null };
    const name = backupOf(path, mainFile, suffix);
    let backup = name;
    for (let n = 2; existsSync(backup) || backups.includes(backup); n += 1) backup = `${name}.${n}`;
    backups.push(backup);
    const { mode, uid, gid } = statSync(path);
    const rights = { mode: mode & 0o7777, owner: { uid, gid } };
    return { path, before, after, rights, backup };
  });
}

/** Which changes are printed as a diff. Of the others, only the file is named. */
export type DiffScope = 'all' | 'edits' | 'none';

/** An operator who is asked must see the edits of existing files. */
export function diffScopeOf(
  { yes, dryRun }: { readonly yes?: boolean; readonly dryRun?: boolean },
  verbose: boolean,
): DiffScope {
  if (verbose || dryRun) return 'all';
  return yes ? 'none' : 'edits';
}

export function changeText(change: FileChange, scope: DiffScope): string {
  const isNew = change.before === null;
  if (scope === 'all' || (scope === 'edits' && !isNew)) return diffOf(change);
  return `${isNew ? 'Create' : 'Edit'}: ${change.path}`;
}

/** A unified diff, without secrets and without control characters for the terminal. Only the site's keepalived files have secrets, and backups. */
export function diffOf({ path, before, after, backup }: FileChange): string {
  const texts = [before?.toString() ?? '', after.toString()] as const;
  const old = before === null ? '/dev/null' : path;
  const patch = structuredPatch(old, path, ...texts, undefined, undefined, { context: 3 });
  const [oldLines, newLines] = [shownLines(texts[0]), shownLines(texts[1])];
  for (const hunk of backup === null ? [] : patch.hunks) {
    let [oldAt, newAt] = [hunk.oldStart - 1, hunk.newStart - 1];
    hunk.lines = hunk.lines.map((line) => {
      if (line[0] === '\\') return line;
      if (line[0] === '-') return `-${oldLines[oldAt++]}`;
      if (line[0] === ' ') oldAt += 1;
      return `${line[0]}${newLines[newAt++]}`;
    });
  }
  return formatPatch(patch, FILE_HEADERS_ONLY).replace(/(?![\n\t])\p{Cc}/gu, '');
}

/** The includes of raftwall's files, and the comment and the script that earlier releases wrote. */
const ownLine =
  /^\s*(?:include \S*raftwall\/[\w.%-]+|# Added by raftwall: .*|script "\S+ -c '(?:true <\S+ )?find \S+(?: !| -newermt \S+)+ \| grep -q \.'")\s*$/;

function shownLines(text: string): readonly string[] {
  const redacted = redactedLines(withoutMarks(text));
  return text.split('\n').map((line, i) => {
    if (ownLine.test(line)) return line;
    if (!line.includes(disabledMark)) return redacted[i]!;
    const suffix = Object.values(delayMarks).find((it) => line.includes(it)) ?? '';
    return redacted[i]!.replace(/^\s*/, `$&${disabledMark}`) + suffix;
  });
}

/** Writes files and directories, and records how to put each back. */
export class FileWriter {
  readonly #undo: Undo;

  constructor(undo: Undo) {
    this.#undo = undo;
  }

  async apply({ path, before, after, rights, backup }: FileChange): Promise<void> {
    if (before?.equals(readFileSync(path)) === false) {
      throw new CommandError(`${path} was changed in the meantime`, 'Check that change.');
    }
    if (before !== null && backup !== null) await this.write(backup, before, rights);
    await this.write(path, after, rights);
  }

  async write(path: string, content: string | Buffer, rights: FileRights): Promise<void> {
    await this.makeDirectory(dirname(path), { mode: 0o755 });
    const before = existsSync(path) ? readFileSync(path) : null;
    await put(path, content, rights);
    this.#undo.add(`restore ${path}`, () =>
      before === null ? rm(path, { force: true }) : put(path, before, rights),
    );
  }

  /** One that exists keeps its mode and owner. */
  async makeDirectory(path: string, { mode, owner }: FileRights): Promise<void> {
    if (existsSync(path)) return;
    await this.makeDirectory(dirname(path), { mode: 0o755 });
    await mkdir(path, mode);
    this.#undo.add(`remove ${path}`, () => rm(path, { recursive: true, force: true }));
    await chmod(path, mode);
    if (owner !== undefined) await chown(path, owner.uid, owner.gid);
  }
}

/** A rename would break a hard link, and cannot replace a bind mount. */
async function put(path: string, content: string | Buffer, rights: FileRights): Promise<void> {
  const isLinked = (statSync(path, { throwIfNoEntry: false })?.nlink ?? 1) > 1;
  if (isLinked) return await writeFile(path, content);
  await replaceFile(path, content, rights).catch((error: NodeJS.ErrnoException) =>
    error.code === 'EBUSY' ? writeFile(path, content) : Promise.reject(error),
  );
}
