import { isatty } from 'node:tty';
import { rulesBytesMax, type SettingsResult } from '@raftwall/admin-api/client';
import { FILE_BYTES_MAX, readTextFile } from '@raftwall/daemon/config';
import type { CommandContext, Run } from '../context.ts';
import { endedProtections } from '../ended-protections.ts';
import { CommandError, UsageError } from '../errors.ts';
import { EXIT, type ExitCode } from '../exit-codes.ts';
import { changeLines, historyText, outcomeLines, sectionsText } from '../output/settings-text.ts';
import { jsonText } from '../output/table.ts';
import { confirm } from '../questions.ts';

export interface ChangeOptions {
  readonly dryRun?: boolean;
  readonly yes?: boolean;
}

/** `config apply` and `config diff`. */
export function sendSettings(file: string, options: ChangeOptions): Run {
  return async (context) => {
    const text = await readTextFile(file === '-' ? 0 : file, rulesBytesMax).catch(
      (cause: Error) => {
        throw new CommandError(
          `${file} cannot be read: ${cause.message}`,
          'Give a YAML file, or - for standard input.',
          { cause },
        );
      },
    );
    if (isRuleset(file, text))
      throw new CommandError(
        `${file} has nftables rules, and raftwall config deals with settings only`,
        `Use raftwall rules ${options.dryRun ? 'diff' : 'apply'}.`,
      );
    if (Buffer.byteLength(text) > FILE_BYTES_MAX)
      throw new CommandError(
        `${file} is larger than the limit of ${FILE_BYTES_MAX} bytes`,
        'Give a smaller file.',
      );
    return await change(
      (dryRun) => context.client.applySettings(text, { dryRun }),
      options,
      context,
    );
  };
}

export function rollBack(revision: string | undefined, options: ChangeOptions): Run {
  return async (context) => {
    const target = revision === undefined ? {} : { revision: revisionNumber(revision) };
    return await change(
      (dryRun) => context.client.rollBackSettings({ ...target, dryRun }),
      options,
      context,
    );
  };
}

/** With a revision, it prints a file that `config apply` takes. */
export function history(revision: string | undefined): Run {
  return async ({ client, terminal, json }) => {
    const wanted = revision === undefined ? null : revisionNumber(revision);
    const all = await client.settingsHistory();
    const one = all.find((it) => it.revision === wanted);
    if (wanted !== null && one === undefined)
      throw new CommandError(
        `the history of the settings has no revision ${wanted}`,
        'List them with raftwall config history. Those of the rules are in raftwall rules history.',
      );
    if (one === undefined) {
      await terminal.out(json ? jsonText(all) : historyText(all));
      return EXIT.done;
    }
    await terminal.out(json ? jsonText(one) : sectionsText(one.sections));
    return EXIT.done;
  };
}

/** On a terminal, a change that ends a protection is shown first. A script is never asked. */
async function change(
  send: (dryRun: boolean) => Promise<SettingsResult>,
  { dryRun = false, yes = false }: ChangeOptions,
  { terminal, json }: CommandContext,
): Promise<ExitCode> {
  const preview = !dryRun && !yes && isatty(0) && isatty(2) ? await send(true) : null;
  const asks = preview !== null && endedProtections(preview).length > 0;
  if (asks)
    await confirm((question) => terminal.err([...changeLines(preview), question].join('\n')));
  const result = await send(dryRun);
  const lines = (): string[] => [...(asks ? [] : changeLines(result)), ...outcomeLines(result)];
  await terminal.out(json ? jsonText(result) : `${lines().join('\n')}\n`);
  return result.members.some(({ error }) => error !== null) ? EXIT.refused : EXIT.done;
}

/** Whether a file has nftables rules, and not YAML. */
function isRuleset(file: string, text: string): boolean {
  const statement =
    /^(?:#!\S*\bnft\b|[ \t]*(?:flush ruleset|(?:add )?table \w|include "|define \w+ *=))/m;
  return file.endsWith('.nft') || statement.test(text);
}

export function revisionNumber(revision: string): number {
  if (!/^\d{1,15}$/.test(revision))
    throw new UsageError(`the revision ${JSON.stringify(revision)} is not a number`);
  return Number(revision);
}
