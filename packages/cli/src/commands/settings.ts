import type { SettingsResult } from '@raftwall/admin-api/client';
import { FILE_BYTES_MAX, readTextFile } from '@raftwall/daemon/config';
import type { CommandContext, Run } from '../context.ts';
import { CommandError, UsageError } from '../errors.ts';
import { EXIT, type ExitCode } from '../exit-codes.ts';
import { historyText, resultText, sectionsText } from '../output/settings-text.ts';
import { jsonText } from '../output/table.ts';

/** `config apply` and `config diff`. */
export function sendSettings(verb: 'apply' | 'diff', file: string): Run {
  return async (context) => {
    const text = await readTextFile(file === '-' ? 0 : file, FILE_BYTES_MAX).catch(
      (cause: Error) => {
        throw new CommandError(
          `${file} cannot be read: ${cause.message}`,
          'Give a YAML file, or - for standard input.',
          { cause },
        );
      },
    );
    return await print(
      await context.client.applySettings(text, { dryRun: verb === 'diff' }),
      context,
    );
  };
}

export function rollBack(revision: string | undefined, dryRun: boolean): Run {
  return async (context) => {
    const target = revision === undefined ? {} : { revision: numberOf(revision) };
    return await print(await context.client.rollBackSettings({ ...target, dryRun }), context);
  };
}

/** With a revision, it prints a file that `config apply` takes. */
export function history(revision: string | undefined): Run {
  return async ({ client, terminal, json }) => {
    const wanted = revision === undefined ? null : numberOf(revision);
    const all = await client.settingsHistory();
    const one = all.find((it) => it.revision === wanted);
    if (wanted !== null && one === undefined)
      throw new CommandError(
        `the history has no revision ${wanted}`,
        'List them with raftwall config history.',
      );
    await terminal.out(
      json ? jsonText(one ?? all) : one ? sectionsText(one.sections) : historyText(all),
    );
    return EXIT.done;
  };
}

async function print(
  result: SettingsResult,
  { terminal, json }: CommandContext,
): Promise<ExitCode> {
  await terminal.out(json ? jsonText(result) : resultText(result));
  return result.members.some(({ error }) => error !== null) ? EXIT.refused : EXIT.done;
}

function numberOf(revision: string): number {
  if (!/^\d{1,15}$/.test(revision))
    throw new UsageError(`the revision ${JSON.stringify(revision)} is not a number`);
  return Number(revision);
}
