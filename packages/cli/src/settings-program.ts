import type { Command } from 'commander';
import { config } from './commands/cluster.ts';
import type { ChangeOptions } from './commands/settings.ts';
import { type Add, below, type Choose, lazy } from './setup-program.ts';

const fromSettings = lazy(() => import('./commands/settings.ts'));
const yesOption = [
  '--yes',
  'do not ask for confirmation if the change reduces replication or steering',
] as const;

/** `config`, and below it the cluster settings. */
export function addConfig(add: Add, choose: Choose): void {
  const parent = add('config', 'print the running configuration, with secrets redacted').action(
    (_options, command) => choose(config, command),
  );
  const send = (file: string, options: ChangeOptions, command: Command): void =>
    choose(
      fromSettings((it) => it.sendSettings(file, options)),
      command,
    );
  below(
    parent,
    'apply <file>',
    'check cluster settings on all members, and put them in force without a restart; - reads standard input',
  )
    .option(...yesOption)
    .action(send);
  below(
    parent,
    'diff <file>',
    'check cluster settings on all members, and show what they would change',
  ).action((file: string, _options, command: Command) => send(file, { dryRun: true }, command));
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
    'return to an earlier revision of the cluster settings (default: undo their last change); with 0, each member uses its own raftwall.yaml again',
  )
    .option('--dry-run', 'show the changes, and make none')
    .option(...yesOption)
    .action((revision: string | undefined, options: ChangeOptions, command: Command) =>
      choose(
        fromSettings((it) => it.rollBack(revision, options)),
        command,
      ),
    );
}
