import { Command } from 'commander';
import { activations, changeMembers, members, transfer, undrain } from './commands/cluster.ts';
import type { DrainFlags } from './commands/drain.ts';
import { drill } from './commands/drill.ts';
import { expectations } from './commands/expectations.ts';
import { explain } from './commands/explain.ts';
import { countFlows, deleteFlows, flows, limitFlows, markFlows } from './commands/flows.ts';
import { addMemberAndWait } from './commands/joining.ts';
import type { NatRulesOptions } from './commands/nat-rules.ts';
import { printText, status, statusWhenReady } from './commands/status.ts';
import { version } from './commands/version.ts';
import { completionScript } from './completion.ts';
import type { Run } from './context.ts';
import { UsageError } from './errors.ts';
import { FLOW_FILTERS, type FlowFilterOptions, onlyFilters, onlyOnce } from './flow-filters.ts';
import { addGlobalOptions } from './global-options.ts';
import { groupedHelp } from './help-groups.ts';
import { addRules } from './rules-program.ts';
import { addConfig } from './settings-program.ts';
import { addSetup, keepalivedIdOption, lazy } from './setup-program.ts';
import type { PeriodOptions } from './times.ts';
import { VERSION } from './version.ts';

const fromBugreport = lazy(() => import('./commands/bugreport.ts'));
const fromDoctor = lazy(() => import('./commands/doctor.ts'));
const fromDrain = lazy(() => import('./commands/drain.ts'));
const fromImport = lazy(() => import('./commands/import.ts'));
const fromKeepalivedConfig = lazy(() => import('./commands/keepalived-config.ts'));
const fromNatRules = lazy(() => import('./commands/nat-rules.ts'));
const fromPki = lazy(() => import('./commands/pki.ts'));
const fromEvents = lazy(() => import('./commands/events.ts'));
const fromFailovers = lazy(() => import('./commands/failovers.ts'));
const fromReset = lazy(() => import('./commands/reset.ts'));
const fromSnapshot = lazy(() => import('./commands/snapshot.ts'));
const fromVerify = lazy(() => import('./commands/verify.ts'));
const fromWatch = lazy(() => import('./commands/watch.ts'));

/** Hears which command was chosen; only then something runs. */
export type Choose = (run: Run, command: Command) => void;

/** The commands with their options and help. */
export function createProgram(choose: Choose): Command {
  const program = addGlobalOptions(new Command('raftwall'))
    .description('Query and control the raftwall daemon')
    .version(VERSION)
    .addHelpText('after', AFTER_HELP);
  const add = (synopsis: string, description: string) =>
    // Global options count behind the command too.
    addGlobalOptions(program.command(synopsis).description(description)).allowExcessArguments(
      false,
    );
  add('status', 'show the state of this node and its cluster')
    .option('--wait-ready <seconds>', 'wait until the node is ready; exit 4 on timeout')
    .action(({ waitReady }: { waitReady?: string }, command: Command) =>
      choose(waitReady === undefined ? status : statusWhenReady(waitReady), command),
    );
  addFlows(add, choose);
  addConfig(add, choose);
  addRules(add, choose);
  add('completion <shell>', 'print a completion script for bash, zsh or fish').action(
    (shell: string, _options, command: Command) => {
      const script = completionScript(program, shell);
      choose(printText(script), command);
    },
  );
  addSetup(add, choose);
  addPki(add, choose);
  add('expectations', 'list the replicated expectations, like conntrack -L expect').action(
    (_options, command: Command) => choose(expectations, command),
  );
  addMembers(add, choose);
  add(
    'activations',
    'list each attempt of a node to become the active node, and whether the cluster accepted it',
  ).action((_options, command) => choose(activations, command));
  addHistory(add, choose);
  addMoves(add, choose);
  add('verify', 'compare the kernels and tables of all members; exit 1 if they differ')
    .option(
      '--repair',
      "resync the kernels first, then repair tables that differ from the active node's",
    )
    .action(({ repair }: { repair?: boolean }, command: Command) =>
      choose(
        fromVerify((it) => it.verify(repair === true)),
        command,
      ),
    );
  addSnapshots(add, choose);
  addHost(add, choose);
  addBugreport(add, choose);
  addNatRules(add, choose);
  add('watch', 'show the cluster live; in a pipe or with --json, print one line per event')
    .option('--recent <count>', 'start the event lines with this many past events')
    .action(({ recent }: { recent?: string }, command: Command) =>
      choose(
        fromWatch((it) => it.watch(recent)),
        command,
      ),
    );
  add('version', 'print the versions of raftwall and of the running daemon').action(
    (_options, command: Command) => choose(version, command),
  );
  // Last, so that the commands do not inherit it.
  return program.configureHelp(groupedHelp);
}

interface MoveFlags {
  readonly group?: string;
  readonly force?: true;
  readonly wait?: string;
}

/** What moves the traffic on purpose. */
function addMoves(add: Add, choose: Choose): void {
  const forceHelp =
    'move the traffic even if the target has other rules, and leave it there if it fails';
  const wait = [
    '--wait <duration>',
    'how long nothing may go on before the traffic returns, such as 30s for a slow lease (default: under 8s)',
  ] as const;
  add('drain', 'move the traffic off this firewall, and report whether it can be rebooted now')
    .option(
      '--for <duration>',
      'announce work, such as 30m: no alerts and no traffic until then, until this firewall is ready after a reboot, or until undrain',
    )
    .option('--persistent', 'stay drained after a restart or a reboot')
    .option('--force', forceHelp)
    .option(...wait)
    .action((flags: DrainFlags, command: Command) =>
      choose(
        fromDrain((it) => it.drain(flags)),
        command,
      ),
    );
  add('undrain', 'return a drained node to service').action((_options, command: Command) =>
    choose(undrain, command),
  );
  add('transfer <node>', 'move leadership and the VIPs to a member')
    .option(
      '--group <name>',
      'move only this traffic group; the Raft leader changes only if it is the first group',
    )
    .option('--force', forceHelp)
    .option(...wait)
    .action((node: string, flags: MoveFlags, command: Command) =>
      choose(transfer(node, flags.group ?? null, flags.force === true, flags.wait), command),
    );
  add(
    'drill [node]',
    'move the traffic to a ready member and back, and check that sessions go on; run it on the active node',
  )
    .option('--group <name>', 'the traffic group to move (default: the first)')
    .option('--stay', 'do not move the traffic back, unless the drill fails')
    .option('--force', 'test the target even if it has other rules')
    .option(...wait)
    .action(
      (
        node: string | undefined,
        { group, stay, force, wait }: MoveFlags & { stay?: true },
        command: Command,
      ) => {
        const request = { target: node ?? null, group: group ?? null, returns: stay !== true };
        choose(drill({ ...request, ...(force && { isForced: true }) }, wait), command);
      },
    );
}

/** `snapshot`, and below it backup and restore; and what is left when the majority is lost. */
function addSnapshots(add: Add, choose: Choose): void {
  const ofConfig = [
    '--config <file>',
    "raftwalld's configuration (default: /etc/raftwall/raftwall.yaml)",
  ] as const;
  const group = add(
    'snapshot',
    'create, save or restore a snapshot of the replicated state',
  ).action((_options, command: Command) =>
    choose(
      fromSnapshot((it) => it.createSnapshot),
      command,
    ),
  );
  const below = (synopsis: string, description: string) =>
    addGlobalOptions(group.command(synopsis).description(description)).allowExcessArguments(false);
  below('create', 'create a snapshot (the default); the node keeps the newest').action(
    (_options, command: Command) =>
      choose(
        fromSnapshot((it) => it.createSnapshot),
        command,
      ),
  );
  below('save <file>', 'create a snapshot and save it as a backup file').action(
    (file: string, _options, command: Command) =>
      choose(
        fromSnapshot((it) => it.saveSnapshot(file)),
        command,
      ),
  );
  below('restore <file>', 'restore a backup; first stop raftwalld and move its old data aside')
    .option(...ofConfig)
    .option(
      '--alone',
      'make this member the only voter; otherwise restore the same file on every member',
    )
    .action((file: string, options: { config?: string; alone?: true }, command: Command) =>
      choose(
        fromSnapshot((it) =>
          it.restoreSnapshot(file, { config: options.config, alone: options.alone === true }),
        ),
        command,
      ),
    );
  add(
    'recover',
    'make this member a one-node cluster after a permanent loss of quorum; stop raftwalld first',
  )
    .option(...ofConfig)
    .option('--yes', 'confirm that all other members are lost, or stopped until reset')
    .action(({ config, yes }: { config?: string; yes?: true }, command: Command) =>
      choose(
        fromSnapshot((it) => it.recover(config, yes === true)),
        command,
      ),
    );
  add('reset', "move this member's data aside, so that it can join again; stop raftwalld first")
    .option('--config <file>', "raftwalld's configuration", CONFIG_DEFAULT)
    .option(
      '--yes',
      'confirm that the other firewall of a pair works, or that the other members have a quorum',
    )
    .action(({ config, yes }: { config: string; yes?: true }, command: Command) =>
      choose(
        fromReset((it) => it.reset(config, yes === true)),
        command,
      ),
    );
}

/** What looks at this machine and its files, and works without a daemon. */
function addHost(add: Add, choose: Choose): void {
  add('keepalived-config', 'generate a keepalived.conf for this node')
    .option('--config <file>', "raftwalld's configuration (default: /etc/raftwall/raftwall.yaml)")
    .action(({ config }: { config?: string }, command: Command) =>
      choose(
        fromKeepalivedConfig((it) => it.keepalivedConfig(config)),
        command,
      ),
    );
  add(
    'doctor',
    'check the kernel, ruleset, keepalived, configuration and services at boot, and compare the members; run it as root',
  )
    .option('--config <file>', "raftwalld's configuration", CONFIG_DEFAULT)
    .option('--keepalived <file>', "keepalived's configuration", KEEPALIVED_DEFAULT)
    .option(...keepalivedIdOption)
    .action(
      (
        {
          config,
          keepalived,
          keepalivedId,
        }: { config: string; keepalived: string; keepalivedId?: string },
        command: Command,
      ) =>
        choose(
          fromDoctor((it) =>
            it.doctor({ configFile: config, keepalivedFile: keepalived, keepalivedId }),
          ),
          command,
        ),
    );
  add(
    'import <file>',
    'convert a conntrackd.conf, with a note on each statement; values to add are marked FILL-IN',
  )
    .option(
      '--keepalived <file>',
      'take the VIPs, the sync group and advert_int from this keepalived.conf',
    )
    .option(...keepalivedIdOption)
    .action(
      (
        file: string,
        { keepalived, keepalivedId }: { keepalived?: string; keepalivedId?: string },
        command: Command,
      ) =>
        choose(
          fromImport((it) => it.importConfig(file, keepalived, keepalivedId)),
          command,
        ),
    );
}

function addBugreport(add: Add, choose: Choose): void {
  add(
    'bugreport [file]',
    'write one .tar.gz with the status, configuration, rules and log of all members, without secrets',
  )
    .option('--config <file>', "raftwalld's configuration", CONFIG_DEFAULT)
    .option('--keepalived <file>', "keepalived's configuration", KEEPALIVED_DEFAULT)
    .action(
      (
        file: string | undefined,
        options: { config: string; keepalived: string },
        command: Command,
      ) =>
        choose(
          fromBugreport((it) =>
            it.bugreport(file, { configFile: options.config, keepalivedFile: options.keepalived }),
          ),
          command,
        ),
    );
}

function addNatRules(add: Add, choose: Choose): void {
  add(
    'nat-rules <interface> [addresses...]',
    'print SNAT rules for an outgoing interface that give each firewall its own NAT ports; give one NAT address, or a range FIRST-LAST, for each IP version',
  )
    .requiredOption(
      '--source <prefix>',
      'the clients that get NAT; repeat it for each prefix',
      (prefix: string, others: readonly string[] = []) => [...others, prefix],
    )
    .option('--masquerade', "use the interface's address, instead of given ones")
    .option('--format <format>', 'nft, a file for nft -f, or iptables, a shell script', 'nft')
    .option(
      '--node <id>',
      'print the rules of this firewall (default: the firewall whose daemon answers)',
    )
    .option(
      '--ranges <count>',
      'divide all ports into this many ranges (default: each firewall keeps its range, and a new one gets an eighth of the ports)',
    )
    .action((name: string, addresses: string[], options: NatRulesOptions, command: Command) =>
      choose(
        fromNatRules((it) => it.natRules(name, addresses, options)),
        command,
      ),
    );
}

const CONFIG_DEFAULT = '/etc/raftwall/raftwall.yaml';
const KEEPALIVED_DEFAULT = '/etc/keepalived/keepalived.conf';

const AFTER_HELP = `
Run raftwall COMMAND --help for the arguments and options of a command.
conntrackd's options -i -e -x -c -f -F -R -B -n -t -s -k are accepted too; see raftwall -s --help.

Exit codes: 0 done, 1 refused or failed, 2 usage, 3 daemon unreachable, 4 not ready (status --wait-ready).`;

type Add = (synopsis: string, description: string) => Command;

/** `pki`, and below it what makes keys and certificates; needs no daemon. */
function addPki(add: Add, choose: Choose): void {
  const pki = add('pki', 'create the cluster CA and member certificates');
  const days = (text: string) => `validity in days (default: ${text})`;
  addGlobalOptions(pki.command('create <directory> <cluster>'))
    .description('create a CA, for a manual setup or to replace the CA of a cluster')
    .option('--days <days>', days('3650'))
    .action((directory: string, cluster: string, options: { days?: string }, command: Command) =>
      choose(
        fromPki((it) => it.createAuthority(directory, cluster, options.days ?? '3650')),
        command,
      ),
    );
  addGlobalOptions(pki.command('issue <directory> <node>'))
    .description('create a key and a certificate for a member')
    .option('--days <days>', `${days('825')}; limited by the expiry of the CA`)
    .action((directory: string, node: string, options: { days?: string }, command: Command) =>
      choose(
        fromPki((it) => it.issueCertificate(directory, node, options.days ?? '825')),
        command,
      ),
    );
}

/** `members`, and below it what changes them. */
function addMembers(add: Add, choose: Choose): void {
  const list = add('members', 'list, add, promote or remove members').action(
    (_options, command: Command) => choose(members, command),
  );
  const below = (synopsis: string, description: string) =>
    addGlobalOptions(list.command(synopsis).description(description)).allowExcessArguments(false);
  below('list', 'list the members').action((_options, command: Command) =>
    choose(members, command),
  );
  below(
    'add <node> <address>',
    'add the node at HOST:PORT as a learner, a member without a vote; run it on the leader, or on any firewall if vrrp.mode is follow',
  )
    .option('--wait <seconds>', 'show progress until the member has caught up; exit 4 on timeout')
    .action((id: string, address: string, { wait }: { wait?: string }, command: Command) =>
      choose(
        wait === undefined
          ? changeMembers({ kind: 'add', id, address })
          : addMemberAndWait(id, address, wait),
        command,
      ),
    );
  below('promote <node>', 'give a learner a vote, once it has caught up').action(
    (id: string, _options, command: Command) =>
      choose(changeMembers({ kind: 'promote', id }), command),
  );
  below('remove <node>', 'remove a member; it can rejoin only after `raftwall reset`')
    .option(
      '--force',
      'in a pair, remove the other member without a quorum, because it will never return; never run it on both',
    )
    .action((id: string, { force }: { force?: true }, command: Command) =>
      choose(changeMembers({ kind: 'remove', id, ...(force && { force }) }), command),
    );
}

/** `flows` with the commands below it, and `explain`, which has the same filters. */
function addFlows(add: Add, choose: Choose): void {
  const list = add('flows', 'list the replicated flows, like conntrack -L; --json prints NDJSON');
  const chooseListing = (options: FlowFilterOptions & { count?: true }, command: Command): void =>
    choose((options.count ? countFlows : flows)(onlyFilters(options)), command);
  const listing = addFilters(list)
    .option('--count', 'print only the number of matching flows')
    .action(chooseListing)
    // `flows --count delete` must not pass for a dry run.
    .hook('preSubcommand', (command, below) => {
      if (!command.opts()['count'] || below.name() === 'list') return;
      throw new UsageError(`--count cannot be used with flows ${below.name()}`);
    });
  const below = (synopsis: string): Command =>
    addGlobalOptions(listing.command(synopsis).allowExcessArguments(false));
  // `flows` parses the filters. The commands below it repeat them for their help and completion.
  addFilters(below('list'))
    .description('the same as `flows`')
    .action((_options, command: Command) => chooseListing(command.optsWithGlobals(), command));
  addFilters(below('delete'), ['limit'])
    .description(
      'delete the flows that match the filters of `flows`, replicated or not; run it on a firewall that forwards',
    )
    .option('--all', 'select all flows; required without a filter')
    .action(({ all }: { all?: true }, command: Command) =>
      choose(deleteFlows(onlyFilters(command.optsWithGlobals()), all === true), command),
    );
  below('limit <count>')
    .description('set the maximum number of replicated flows, on all members')
    .action((count: string, _options, command: Command) =>
      choose(limitFlows(count, onlyFilters(command.optsWithGlobals())), command),
    );
  addFilters(below('watch'), ['key', 'limit'])
    .description('print events of the flows that match the filters of `flows`, like conntrack -E')
    .action((_options, command: Command) =>
      choose(
        fromWatch((it) => it.watchFlows(onlyFilters(command.optsWithGlobals()))),
        command,
      ),
    );
  addFilters(below('mark <mark>'), ['limit'])
    .description(
      'set the mark of the flows that match the filters of `flows`, replicated or not; run it on a firewall that forwards',
    )
    .option('--all', 'select all flows; required without a filter')
    .action((mark: string, { all }: { all?: true }, command: Command) =>
      choose(markFlows(mark, onlyFilters(command.optsWithGlobals()), all === true), command),
    );
  addFilters(
    add(
      'explain',
      'show whether matching flows would survive a failover, and if not, why; lists 20 flows, or up to 250 with --limit',
    ),
  ).action((options: FlowFilterOptions, command: Command) =>
    choose(explain(onlyFilters(options)), command),
  );
}

function addFilters(command: Command, except: readonly string[] = []): Command {
  for (const [name, [flags, description]] of Object.entries(FLOW_FILTERS)) {
    if (!except.includes(name)) command.option(flags, description, onlyOnce);
  }
  return command;
}

function addHistory(add: (synopsis: string, description: string) => Command, choose: Choose): void {
  const since = 'from a duration ago (1h, 2d), a date (2027-01-31) or a local time (03:12)';
  add('events', 'show what has happened on all members, oldest first')
    .option('--since <time>', since)
    .option('--until <time>', 'up to this time')
    .action((options: PeriodOptions, command: Command) =>
      choose(
        fromEvents((it) => it.events(options)),
        command,
      ),
    );
  add('failovers', 'list the changes of the active node, with time, outage and cause')
    .option('--since <time>', since)
    .action((options: PeriodOptions, command: Command) =>
      choose(
        fromFailovers((it) => it.failovers(options)),
        command,
      ),
    );
}
