import type { Command } from 'commander';
import { config } from './commands/cluster.ts';
import { type Add, below, type Choose, lazy } from './setup-program.ts';

const fromSettings = lazy(() => import('./commands/settings.ts'));

/** `config`, and below it the cluster settings. */
export function addConfig(add: Add, choose: Choose): void {
  const parent = add('config', 'print the running configuration, with secrets redacted').action(
    (_options, command) => choose(config, command),
  );
  const verbs = [
    [
      'apply',
      'check cluster settings on all members, and put them in force without a restart; - reads standard input',
    ],
    ['diff', 'check cluster settings on all members, and show what they would change'],
  ] as const;
  for (const [verb, description] of verbs) {
    below(parent, `${verb} <file>`, description).action(
      (file: string, _options, command: Command) =>
        choose(
          fromSettings((it) => it.sendSettings(verb, file)),
          command,
        ),
    );
  }
  below(
    parent,
    'history [revision]',
    'list the revisions of the cluster settings, or print one as a file',
  ).action((revision: string | undefined, _options, command: Command) =>
    choose(
      fromSettings((it) => it.history(revision)),
      command,
    ),
  );
  below(
    parent,
    'rollback [revision]',
    'return to a revision (default: the one before the newest); 0 returns to the files',
  )
    .option('--dry-run', 'show the changes, and make none')
    .action((revision: string | undefined, { dryRun }: { dryRun?: true }, command: Command) =>
      choose(
        fromSettings((it) => it.rollBack(revision, dryRun === true)),
        command,
      ),
    );
}
