import { type Command, Option } from 'commander';
import type { LeaveOptions } from './commands/leave.ts';
import type { InitOptions, NodeOptions } from './commands/setup.ts';
import type { ApiTokenOptions } from './commands/tokens.ts';
import type { Run } from './context.ts';
import { addGlobalOptions } from './global-options.ts';
import type { CommonOptions } from './setup/procedure.ts';
import type { UpOptions } from './up/site.ts';

export type Add = (synopsis: string, description: string) => Command;
export type Choose = (run: Run, command: Command) => void;

/** A command whose module is loaded only when it runs, so that the others start fast. */
export function lazy<Module>(load: () => Promise<Module>): (make: (module: Module) => Run) => Run {
  return (make) => async (context) => make(await load())(context);
}

export function below(parent: Command, synopsis: string, description: string): Command {
  return addGlobalOptions(parent.command(synopsis).description(description)).allowExcessArguments(
    false,
  );
}

export const keepalivedIdOption = [
  '--keepalived-id <id>',
  "keepalived's --config-id, for @ conditionals (default: the short host name)",
] as const;

const repeatable = (value: string, others: readonly string[] = []): string[] => [...others, value];
const fromSetup = lazy(() => import('./commands/setup.ts'));
const fromLeave = lazy(() => import('./commands/leave.ts'));
const fromTokens = lazy(() => import('./commands/tokens.ts'));

/** The commands that set a cluster up. */
export function addSetup(add: Add, choose: Choose): void {
  addUp(add, choose);
  const init = add('init', 'set up the first firewall of a new cluster')
    .requiredOption('--name <name>', 'name of the cluster')
    .option(
      '--vip <address>',
      'if keepalived.conf does not exist, generate it with this VIP; repeat it for each VIP',
      repeatable,
    )
    .option(
      '--fast-failover',
      'with --vip: send VRRP adverts every 20 ms, for a failover within 100 ms',
    )
    .option(
      '--trial',
      'start a trial beside conntrackd: raftwall only watches, and changes no flow, rule or line of keepalived.conf',
    );
  withNodeOptions(init).action((options: InitOptions, command: Command) =>
    choose(
      fromSetup((it) => it.init(options)),
      command,
    ),
  );
  addTokens(add, choose);
  const join = add(
    'join [token]',
    'set up this machine and add it to a cluster; without the token, it asks for it or reads it from stdin',
  );
  withNodeOptions(join.option('--witness', 'only vote, and carry no traffic')).action(
    (token: string | undefined, options: NodeOptions, command: Command) =>
      choose(
        fromSetup((it) => it.joinCluster(token, options)),
        command,
      ),
  );
  withCommonOptions(
    add(
      'retire-conntrackd',
      'stop conntrackd on the first firewall, after a second one has joined',
    ),
  ).action((options: CommonOptions, command: Command) =>
    choose(
      fromSetup((it) => it.retireConntrackd(options)),
      command,
    ),
  );
  withEditOptions(
    add(
      'keepalived-update',
      "add what raftwall needs to this member's keepalived.conf, and reload keepalived",
    ).option('--config <file>', "raftwalld's configuration (default: /etc/raftwall/raftwall.yaml)"),
  ).action((options: CommonOptions, command: Command) =>
    choose(
      fromSetup((it) => it.updateKeepalived(options)),
      command,
    ),
  );
  addLeave(add, choose);
  addTrial(add, choose);
}

function addUp(add: Add, choose: Choose): void {
  const up = add(
    'up',
    'form, join or update the cluster that raftwall.yaml describes; run it on every member, in any order',
  )
    .option('--config <file>', "raftwalld's configuration (default: /etc/raftwall/raftwall.yaml)")
    .option('--trial', 'if this forms the cluster, start it as a trial beside conntrackd')
    .addOption(new Option('--when-joined', 'first wait until raftwalld has a cluster').hideHelp());
  withCommonOptions(up).action((options: UpOptions, command: Command) =>
    choose(
      lazy(() => import('./commands/up.ts'))((it) => it.up(options)),
      command,
    ),
  );
}

function addTrial(add: Add, choose: Choose): void {
  const trial = add('trial', 'report on, accept or abort a trial beside conntrackd');
  const run =
    (load: () => Promise<(options: CommonOptions) => Run>) =>
    (options: CommonOptions, command: Command): void =>
      choose(
        lazy(load)((make) => make(options)),
        command,
      );
  below(
    trial,
    'report',
    'show which sessions would survive, how the firewalls differ, the resources that raftwalld uses, and what `trial accept` would change',
  )
    .option('--keepalived <file>', 'the file to read (default: /etc/keepalived/keepalived.conf)')
    .option(...keepalivedIdOption)
    .option('--root <directory>', 'the directory that was given to init or join as --root')
    .action(run(async () => (await import('./trial/report.ts')).report));
  withCommonOptions(
    below(
      trial,
      'accept',
      'end the trial on this firewall, and let raftwall replace conntrackd; run it on the BACKUP first',
    ),
  ).action(run(async () => (await import('./trial/accept.ts')).accept));
  withCommonOptions(
    below(
      trial,
      'abort',
      'go back to conntrackd on this machine; if the trial was already accepted, run it on the MASTER first',
    ),
  ).action(run(async () => (await import('./trial/abort.ts')).abort));
}

function addLeave(add: Add, choose: Choose): void {
  const leave = add(
    'leave',
    "take this machine out of its cluster, and undo raftwall's lines in keepalived.conf",
  )
    .option('--config <file>', "raftwalld's configuration (default: /etc/raftwall/raftwall.yaml)")
    .option(
      '--keep-vrrp',
      'keep keepalived running, although it may take the VIPs without the sessions',
    );
  withEditOptions(leave).action((options: LeaveOptions, command: Command) =>
    choose(
      fromLeave((it) => it.leave(options)),
      command,
    ),
  );
}

function addTokens(add: Add, choose: Choose): void {
  const join = add('token', 'create, list or revoke join tokens');
  below(join, 'create', 'print a token for one `raftwall join`')
    .option('--ttl <duration>', 'lifetime, from 1s to 30d', '1h')
    .action(({ ttl }: { ttl: string }, command: Command) =>
      choose(
        fromTokens((it) => it.createJoinToken(ttl)),
        command,
      ),
    );
  below(join, 'list', 'list the join tokens that can still be used').action(
    (_options, command: Command) =>
      choose(
        fromTokens((it) => it.listJoinTokens()),
        command,
      ),
  );
  below(join, 'revoke <id>', 'revoke a join token, given by its id or in full').action(
    (id: string, _options, command: Command) =>
      choose(
        fromTokens((it) => it.revokeJoinToken(id)),
        command,
      ),
  );
  const api = add(
    'api-token',
    'create, list or revoke tokens for the dashboard, Prometheus and the API',
  );
  below(
    api,
    'create [name]',
    "create a token on all members, and print the dashboard's URL and the Prometheus job (default name: prometheus)",
  )
    .option(
      '--role <role>',
      'reader, operator or admin (default: reader, or that of a replaced token)',
    )
    .option('--replace', 'replace the token of that name, which then no longer works')
    .action((name: string | undefined, options: ApiTokenOptions, command: Command) =>
      choose(
        fromTokens((it) => it.createApiToken(name ?? 'prometheus', options)),
        command,
      ),
    );
  below(api, 'list', 'list the tokens that this member accepts').action(
    (_options, command: Command) =>
      choose(
        fromTokens((it) => it.listApiTokens()),
        command,
      ),
  );
  below(api, 'revoke <name>', 'revoke a token on all members').action(
    (name: string, _options, command: Command) =>
      choose(
        fromTokens((it) => it.revokeApiToken(name)),
        command,
      ),
  );
}

function withNodeOptions(command: Command): Command {
  return withCommonOptions(
    command
      .requiredOption('--id <id>', 'member id of this node')
      .requiredOption(
        '--address <ip[:port]>',
        'its address on the member link (default port: 7650)',
      )
      .option(
        '--backup-address <ip[:port]>',
        'its address on a spare link, such as the inside network; repeat it for up to three links',
        repeatable,
      )
      .option(
        '--api <ip[:port]>',
        'where the API and the dashboard listen (default: the member address, at its port plus 30)',
      ),
  );
}

function withCommonOptions(command: Command): Command {
  return withEditOptions(command).option(
    '--conntrackd <file>',
    'the file to read (default: /etc/conntrackd/conntrackd.conf)',
  );
}

function withEditOptions(command: Command): Command {
  return command
    .option('--keepalived <file>', 'the file to edit (default: /etc/keepalived/keepalived.conf)')
    .option(...keepalivedIdOption)
    .option('--yes', 'do not ask for confirmation')
    .option('--dry-run', 'show the changes, and make none')
    .option('--no-start', 'leave the services alone, and print the remaining steps')
    .option('--root <directory>', 'put every path below this directory; implies --no-start');
}
