import { basename } from 'node:path';
import { isatty } from 'node:tty';
import { confirmSeconds, type RulesResult, rulesBytesMax } from '@raftwall/admin-api/client';
import { readTextFile } from '@raftwall/daemon/config';
import type { CommandContext, Run } from '../context.ts';
import { CommandError, UsageError } from '../errors.ts';
import { EXIT, type ExitCode } from '../exit-codes.ts';
import { rulesLines } from '../output/rules-text.ts';
import { jsonText } from '../output/table.ts';
import { readLine } from '../questions.ts';
import { durationSeconds } from '../times.ts';

export interface ApplyOptions {
  readonly confirmWithin?: string;
  readonly yes?: boolean;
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

/** On a terminal it asks for the confirmation, unless `--confirm-within` leaves that to `rules confirm`. */
export function apply(file: string, options: ApplyOptions): Run {
  return async (context) => {
    const { client, terminal, json } = context;
    const term = termOf(options);
    const result = await client.applyRules({ ...(await readRules(file)), ...term });
    const code = await report(result, context);
    if (!result.secondsLeft || code !== EXIT.done || json) return code;
    const asks = options.confirmWithin === undefined && file !== '-' && isatty(0) && isatty(2);
    if (!asks) {
      await terminal.out(
        'To keep them, run: raftwall rules confirm\nTo undo them now, run: raftwall config rollback\n',
      );
      return code;
    }
    terminal.err('Check that a new ssh login works. Keep these rules? [y/N] ');
    if (/^\s*y(es)?\s*$/i.test(await readLine())) return await confirm(context);
    await report(await client.decideRules('cancel'), context);
    return EXIT.refused;
  };
}

/** Whether a file for `config diff` has rules, and not YAML. */
export function isRuleset(file: string, text: string): boolean {
  const statement =
    /^(?:#!\S*\bnft\b|\s*(?:flush ruleset|(?:add )?table \w|include "|define \w+ *=))/m;
  return file.endsWith('.nft') || statement.test(text);
}

async function readRules(file: string): Promise<{ text: string; name: string }> {
  const text = await readTextFile(file === '-' ? 0 : file, rulesBytesMax).catch((cause: Error) => {
    const next = 'Give an nftables file, or - for standard input.';
    throw new CommandError(`${file} cannot be read: ${cause.message}`, next, { cause });
  });
  return { text, name: nameOf(file) };
}

export function nameOf(file: string): string {
  return file === '-' ? 'stdin' : basename(file);
}

function termOf({ confirmWithin, yes = false }: ApplyOptions): object {
  if (confirmWithin === undefined) return { confirm: yes };
  if (yes) throw new UsageError('give --confirm-within or --yes, not both');
  const seconds = durationSeconds(confirmWithin.trim()) ?? 0;
  if (seconds >= confirmSeconds.min && seconds <= confirmSeconds.max)
    return { confirmWithinSeconds: Math.round(seconds) };
  throw new UsageError(
    `--confirm-within is ${JSON.stringify(confirmWithin)}. Give a duration from 1s to 1h, such as 2m`,
  );
}

async function report(result: RulesResult, { terminal, json }: CommandContext): Promise<ExitCode> {
  await terminal.out(json ? jsonText(result) : `${rulesLines(result).join('\n')}\n`);
  const hasFailed = result.secondsLeft === 0 || result.members.some(({ error }) => error !== null);
  return hasFailed ? EXIT.refused : EXIT.done;
}
