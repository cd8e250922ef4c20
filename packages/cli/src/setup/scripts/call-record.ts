import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { replaceFile } from '@raftwall/daemon/setup';
import { CommandError } from '../../errors.ts';
import type { Machine } from '../machine.ts';
import { isCall } from './effects.ts';
import type { Hook } from './hooks.ts';
import { contentOf } from './program-files.ts';

export interface CodeLine {
  readonly number: number;
  readonly text: string;
}

/** A file as it was when the operator was asked to remove conntrackd from it. */
export interface RecordedFile {
  readonly path: string;
  readonly lines: readonly (CodeLine & { readonly isCall: boolean })[];
}

/** Beside keepalived's backups, because a refused `init` has no directory of its own. The dot hides it from wildcard includes. */
export function callRecordFile({ keepalivedFile }: Machine): string {
  return join(dirname(keepalivedFile), '.conntrackd-calls.before-raftwall');
}

/** Stores the files for `trial abort`. Earlier versions stay, because the operator may remove the calls in several rounds. */
export async function recordCalls(conflicts: readonly Hook[], machine: Machine): Promise<void> {
  const recorded = readCallRecord(machine);
  const callsOf = ({ path, lines }: RecordedFile): readonly string[] =>
    lines.filter((it) => it.isCall).map(({ text }) => `${path} ${text}`);
  const known = new Set(recorded.flatMap(callsOf));
  const added = filesOf(conflicts).filter((file) => callsOf(file).some((it) => !known.has(it)));
  if (added.length === 0) return;
  const text = `${JSON.stringify([...recorded, ...added])}\n`;
  await replaceFile(callRecordFile(machine), text, { mode: 0o600 });
}

/** @throws {CommandError} If the record is damaged. */
export function readCallRecord(machine: Machine): readonly RecordedFile[] {
  const file = callRecordFile(machine);
  if (!existsSync(file)) return [];
  try {
    const files = JSON.parse(readFileSync(file, 'utf8')) as readonly RecordedFile[];
    return files.map(({ path, lines }) => ({
      path: join(path),
      lines: lines.map((it) => ({ ...it, text: it.text.trim() })),
    }));
  } catch (cause) {
    const next =
      "Nothing was changed. Run the command as root, or move the file away. It only lists your scripts' calls of conntrackd.";
    throw new CommandError(`${file} is damaged or cannot be read`, next, { cause });
  }
}

/** Without comments, empty lines and indentation. */
export function codeLines(text: string): readonly CodeLine[] {
  const lines = text.split('\n').map((it, index) => ({ number: index + 1, text: it.trim() }));
  return lines.filter((it) => /^[^#]/.test(it.text));
}

/** Empty if the file cannot be read. */
export function textOf(path: string): string {
  const content = contentOf(path);
  return content.kind === 'unreadable' ? '' : content.text;
}

function filesOf(conflicts: readonly Hook[]): readonly RecordedFile[] {
  const statements = conflicts.flatMap(({ statement, trackers }) => [statement, ...trackers]);
  const calls = [
    ...conflicts.flatMap(({ effects }) => effects.filter(isCall)),
    ...statements.map(({ file, line }) => ({ file, line, lastLine: line })),
  ];
  return [...new Set(calls.map(({ file }) => file))].map((path) => {
    const hasCall = (number: number): boolean =>
      calls.some(
        ({ file, line, lastLine }) => file === path && line <= number && number <= lastLine,
      );
    const lines = codeLines(textOf(path)).map((it) => ({ ...it, isCall: hasCall(it.number) }));
    // The other lines of keepalived's files have nothing to do with the calls, and hold passwords.
    const isScript = !statements.some(({ file }) => file === path);
    return { path, lines: lines.filter((it) => isScript || it.isCall) };
  });
}
