import { isatty } from 'node:tty';
import {
  confirmSeconds,
  messageLengthMax,
  type RulesOptions,
  type RulesResult,
  rulesBytesMax,
} from '@raftwall/admin-api/client';
import { readTextFile } from '@raftwall/daemon/config';
import { type CompleteRules, withCallerIncludes } from '@raftwall/daemon/rules';
import type { CommandContext, Run } from '../context.ts';
import { CommandError, UsageError } from '../errors.ts';
import { EXIT, type ExitCode } from '../exit-codes.ts';
import { diffLines, rulesLines } from '../output/rules-text.ts';
import { historyTable } from '../output/settings-text.ts';
import { jsonText } from '../output/table.ts';
import { readLine } from '../questions.ts';
import { durationSeconds } from '../times.ts';
import { revisionNumber } from './settings.ts';

export interface ApplyOptions {
  readonly confirmWithin?: string;
  readonly yes?: boolean;
  readonly force?: boolean;
  readonly message?: string;
}

/** `rules`: its standard output is a file that `rules apply` takes. */
export const show: Run = async ({ client, terminal, json }) => {
  const view = await client.rules();
  const { text, unconfirmed } = view;
  await terminal.out(json ? jsonText(view) : (text ?? ''));
  if (json) return EXIT.done;
  if (text === null) terminal.err('The cluster has no confirmed ruleset.\n');
  if (unconfirmed !== null)
    terminal.err(
      `The firewalls run other rules, from ${unconfirmed.by}. Confirm them within ${unconfirmed.secondsLeft} s with: raftwall rules confirm\n`,
    );
  return EXIT.done;
};

export const confirm: Run = async (context) =>
  report(await context.client.decideRules('confirm'), context);

export const cancel: Run = async (context) =>
  report(await context.client.decideRules('cancel'), context);

export function diff(file: string): Run {
  return async (context) => report(await send(file, { dryRun: true }, context), context, diffLines);
}

export function apply(file: string, options: ApplyOptions): Run {
  return async (context) => {
    const result = await send(file, requestOf(options), context);
    return await decide(result, options.confirmWithin === undefined && file !== '-', context);
  };
}

export function rollBack(revision: string | undefined, options: ApplyOptions): Run {
  return async (context) => {
    const target = revision === undefined ? {} : { revision: revisionNumber(revision) };
    const result = await context.client.rollBackRules({ ...target, ...requestOf(options) });
    return await decide(result, options.confirmWithin === undefined, context);
  };
}

/** With a revision, it prints a file that `rules apply` takes. */
export function history(revision: string | undefined): Run {
  return async ({ client, terminal, json }) => {
    if (revision === undefined) {
      const all = await client.rulesHistory();
      const text = all.length > 0 ? historyTable(all) : 'The cluster has no confirmed ruleset.\n';
      await terminal.out(json ? jsonText(all) : text);
      return EXIT.done;
    }
    const view = await client.rules(revisionNumber(revision));
    if (view.text === null)
      throw new CommandError(
        `the history has no ruleset in revision ${revision}`,
        'List the revisions with raftwall rules history.',
      );
    await terminal.out(json ? jsonText(view) : view.text);
    return EXIT.done;
  };
}

async function send(
  file: string,
  options: RulesOptions,
  context: CommandContext,
): Promise<RulesResult> {
  const { warnings, ...rules } = await readRules(file, context);
  const result = await context.client.applyRules({ ...rules, ...options });
  return { ...result, warnings: [...warnings, ...result.warnings] };
}

async function readRules(file: string, { client }: CommandContext): Promise<CompleteRules> {
  const text = await readTextFile(file === '-' ? 0 : file, rulesBytesMax).catch((cause: Error) => {
    const next = 'Give an nftables file, or - for standard input.';
    throw new CommandError(`${file} cannot be read: ${cause.message}`, next, { cause });
  });
  const local = text.includes('include') ? await client.localRulesFiles() : null;
  return await withCallerIncludes(text, file === '-' ? null : file, local).catch((cause: Error) => {
    const next = 'Nothing was changed. See operations/rules.md in the manual.';
    throw new CommandError(cause.message, next, { cause });
  });
}

/** Reports a change. @param mayAsk on a terminal it then asks for the confirmation, which is otherwise left to `rules confirm` */
async function decide(
  result: RulesResult,
  mayAsk: boolean,
  context: CommandContext,
): Promise<ExitCode> {
  const { terminal, json } = context;
  const code = await report(result, context);
  if (!result.secondsLeft || json) return code;
  if (!(mayAsk && isatty(0) && isatty(2))) {
    await terminal.out(
      'To keep them, run: raftwall rules confirm\nTo undo them now, run: raftwall rules cancel\n',
    );
    return code;
  }
  terminal.err('Check that a new ssh login works. Keep these rules? [y/N] ');
  const isKept = /^\s*y(es)?\s*$/i.test(await readLine());
  const decided = await (isKept ? confirm : cancel)(context);
  return isKept && decided === EXIT.done ? code : EXIT.refused;
}

function requestOf({ confirmWithin, yes = false, force, message }: ApplyOptions): RulesOptions {
  if (confirmWithin !== undefined && yes)
    throw new UsageError('give --confirm-within or --yes, not both');
  return {
    ...(confirmWithin === undefined
      ? { confirm: yes }
      : { confirmWithinSeconds: secondsOf(confirmWithin) }),
    ...(force && { force }),
    ...(message?.trim() && { message: oneLine(message) }),
  };
}

function secondsOf(confirmWithin: string): number {
  const seconds = durationSeconds(confirmWithin.trim()) ?? 0;
  if (seconds >= confirmSeconds.min && seconds <= confirmSeconds.max) return Math.round(seconds);
  throw new UsageError(
    `--confirm-within is ${JSON.stringify(confirmWithin)}. Give a duration from 1s to 1h, such as 2m`,
  );
}

/** It may be a commit's message. */
function oneLine(message: string): string {
  const line = message.replace(/[\s\p{Cc}]+/gu, ' ').trim();
  if (line.length <= messageLengthMax) return line;
  throw new UsageError(`--message has ${line.length} characters. The limit is ${messageLengthMax}`);
}

async function report(
  result: RulesResult,
  { terminal, json }: CommandContext,
  linesOf: (result: RulesResult) => string[] = rulesLines,
): Promise<ExitCode> {
  await terminal.out(json ? jsonText(result) : `${linesOf(result).join('\n')}\n`);
  const hasFailed = result.secondsLeft === 0 || result.members.some(({ error }) => error !== null);
  return hasFailed ? EXIT.refused : EXIT.done;
}
