import type { Command } from 'commander';
import type { ApplyOptions } from './commands/rules.ts';
import type { Run } from './context.ts';
import { type Add, below, type Choose, lazy } from './setup-program.ts';

type RulesCommands = typeof import('./commands/rules.ts');

const fromRules = lazy(() => import('./commands/rules.ts'));

/** `rules`, and the commands below it. */
export function addRules(add: Add, choose: Choose): void {
  const run = (command: Command, pick: (commands: RulesCommands) => Run): void =>
    choose(fromRules(pick), command);
  const parent = add('rules', "print the cluster's confirmed nftables ruleset").action(
    (_options, command: Command) => run(command, (it) => it.show),
  );
  below(
    parent,
    'diff <file>',
    'check an nftables file on all firewalls, and show what it would change; - reads standard input',
  ).action((file: string, _options, command: Command) => run(command, (it) => it.diff(file)));
  withChangeOptions(
    below(
      parent,
      'apply <file>',
      'load an nftables file on all firewalls, which return to the earlier rules unless you confirm it; - reads standard input',
    ),
  ).action((file: string, options: ApplyOptions, command: Command) =>
    run(command, (it) => it.apply(file, options)),
  );
  below(parent, 'confirm', 'keep the unconfirmed rules').action((_options, command: Command) =>
    run(command, (it) => it.confirm),
  );
  below(parent, 'cancel', 'undo the unconfirmed rules before their deadline').action(
    (_options, command: Command) => run(command, (it) => it.cancel),
  );
  below(parent, 'history [revision]', 'list the revisions of the rules, or print one').action(
    (revision: string | undefined, _options, command: Command) =>
      run(command, (it) => it.history(revision)),
  );
  withChangeOptions(
    below(
      parent,
      'rollback [revision]',
      'load an earlier revision as `rules apply` does (default: the one before the last confirmed change)',
    ),
  ).action((revision: string | undefined, options: ApplyOptions, command: Command) =>
    run(command, (it) => it.rollBack(revision, options)),
  );
}

function withChangeOptions(command: Command): Command {
  return command
    .option('--confirm-within <duration>', 'the time for the confirmation, up to 1h (default: 60s)')
    .option('--yes', 'confirm at once, if the sessions and the cluster still work')
    .option(
      '--force',
      'keep the rules even if they open the firewall, stop most sessions or block the cluster',
    )
    .option('--message <text>', 'the reason for the change, for the history');
}
