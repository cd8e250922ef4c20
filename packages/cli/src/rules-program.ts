import type { Command } from 'commander';
import type { ApplyOptions } from './commands/rules.ts';
import { type Add, below, type Choose, lazy } from './setup-program.ts';

const fromRules = lazy(() => import('./commands/rules.ts'));

/** `rules`, and the commands below it. */
export function addRules(add: Add, choose: Choose): void {
  const parent = add('rules', "print the cluster's confirmed nftables ruleset").action(
    (_options, command: Command) =>
      choose(
        fromRules((it) => it.show),
        command,
      ),
  );
  below(
    parent,
    'apply <file>',
    'load an nftables file on all firewalls, which return to the earlier rules unless you confirm it; - reads standard input',
  )
    .option('--confirm-within <duration>', 'the time for the confirmation, up to 1h (default: 60s)')
    .option('--yes', 'confirm at once, if all firewalls still answer')
    .action((file: string, options: ApplyOptions, command: Command) =>
      choose(
        fromRules((it) => it.apply(file, options)),
        command,
      ),
    );
  below(parent, 'confirm', 'keep the rules of the last `rules apply`').action(
    (_options, command: Command) =>
      choose(
        fromRules((it) => it.confirm),
        command,
      ),
  );
}
