import type { CommandContext } from '../context.ts';
import { jsonText } from '../output/table.ts';
import { confirm } from '../questions.ts';
import { changeText, diffOf, diffScopeOf, type FileChange, FileWriter } from './file-changes.ts';
import type { ProcedureOptions } from './procedure.ts';
import type { Services } from './services.ts';
import { allOrNothing } from './undo.ts';

/** A step of a command that takes raftwall away. It is not undone after a failure, and can be repeated. */
export interface Step {
  readonly text: string;
  /** null if it is left to the operator. */
  readonly run: (() => Promise<unknown>) | null;
}

export function serviceStep(
  services: Services | null,
  text: string,
  unit: string,
  ...commands: readonly string[]
): Step {
  const run = async (): Promise<void> => {
    for (const it of commands) await services?.run(it, unit);
  };
  return { text, run: services && run };
}

/** None if there are no changes. */
export function editStep(changes: readonly FileChange[]): Step[] {
  const run = (): Promise<void> =>
    allOrNothing(async (undo) => {
      for (const it of changes) await new FileWriter(undo).apply(it);
    });
  const backups = changes.flatMap(({ backup }) => backup ?? []);
  const text = `Edit keepalived's files${backups.length > 0 ? `; backups: ${backups.join(', ')}` : ''}`;
  return changes.length > 0 ? [{ text, run }] : [];
}

/** Shows the changes and the steps, asks, takes the steps, and lists those that are left. */
export async function runSteps(
  steps: readonly Step[],
  changes: readonly FileChange[],
  { yes, dryRun = false }: ProcedureOptions,
  { terminal, json, verbose }: CommandContext,
): Promise<void> {
  const own = steps.filter(({ run }) => run !== null);
  const next = steps.filter(({ run }) => run === null).map(({ text }) => text);
  const texts = own.map(({ text }) => text);
  const scope = diffScopeOf({ yes: yes === true, dryRun }, verbose);
  const edits = changes.map((it) => changeText(it, scope));
  const plan = [...edits, 'Steps:', listText(texts)].join('\n');
  if (!json) await terminal.out(plan);
  if (!dryRun && !yes) await confirm((text) => terminal.err((json ? plan : '') + text));
  for (const { run } of dryRun ? [] : own) await run!();
  const files = changes.map((it) => ({ path: it.path, backup: it.backup, diff: diffOf(it) }));
  const left = next.length > 0 ? `Left to you:\n${listText(next)}` : '';
  const outcome = dryRun
    ? `${left}Dry run: nothing was changed.\n`
    : `Done.${next.length > 0 ? ' Next:' : ''}\n${listText(next)}`;
  await terminal.out(json ? jsonText({ dryRun, files, steps: texts, next }) : outcome);
}

function listText(texts: readonly string[]): string {
  return texts.map((text, at) => `  ${at + 1}. ${text}\n`).join('');
}
