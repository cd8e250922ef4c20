// The comments and backups that `raftwall init` and `join` leave. Their forms are stored formats.
import { existsSync, readFileSync, realpathSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import type { Drafts } from './files.ts';

/** Stands before a statement that keepalived must no longer read. */
export const disabledMark = '# disabled by raftwall: ';

/** One of them follows a disabled `preempt_delay`. Releases up to 0.4.0 wrote neither. */
export const delayMarks = {
  applied: ' # raftwalld applies it to failbacks',
  ignored: ' # keepalived ignored it, and so does raftwalld',
} as const;

/** Enables the disabled statements. */
export function withoutMarks(text: string): string {
  return text
    .replaceAll(disabledMark, '')
    .replaceAll(delayMarks.applied, '')
    .replaceAll(delayMarks.ignored, '');
}

/** The name of a file's first backup. */
export function backupOf(path: string, mainFile: string, suffix = 'before-raftwall'): string {
  const isBeside = dirname(path) === realpathSync(dirname(mainFile));
  const dot = isBeside && path !== realpathSync(mainFile) ? '.' : '';
  return join(dirname(mainFile), `${dot}${basename(path)}.${suffix}`);
}

/** The contents before the first setup, of the files that it has changed. */
export function firstBackupsOf(mainFile: string, files: readonly string[]): Drafts {
  const backups = new Map<string, Buffer>();
  for (const path of files.map((it) => realpathSync.native(it))) {
    const backup = backupOf(path, mainFile);
    if (existsSync(backup)) backups.set(path, readFileSync(backup));
  }
  return backups;
}

/** Whether a setup has been undone, so that the first backups are older than the present one. */
export function hasEarlierSetup(mainFile: string): boolean {
  return existsSync(backupOf(realpathSync.native(mainFile), mainFile, 'with-raftwall'));
}
