import { Command, type Option } from 'commander';
import { addGlobalOptions } from '../../src/global-options.ts';
import { createProgram } from '../../src/program.ts';
import { commandsBelow } from '../../src/program-tree.ts';
import { createVerbProgram } from '../../src/verb-program.ts';
import { ownOptions } from '../own-options.ts';
import { ManPage } from './roff.ts';

/** Both programs are the administrator's. */
const SECTION = 8;

const EXIT_CODES = {
  raftwall: [
    ['0', 'done; verify: equal; doctor: no error'],
    [
      '1',
      'refused or failed; verify: not equal; doctor: an error was found; any failure of a conntrackd option',
    ],
    ['2', 'usage error'],
    ['3', 'the daemon cannot be reached'],
    ['4', 'status --wait-ready, members add --wait: timeout'],
  ],
  raftwalld: [
    ['0', 'graceful shutdown'],
    ['64', 'usage error'],
    ['70', 'any other failure; see the log'],
    ['74', 'the storage failed; a restart on the same disk does not help'],
    [
      '75',
      'the copy of the flow table on disk was damaged while raftwalld ran; a restart rebuilds it',
    ],
    ['78', 'invalid configuration; each error is printed on one line'],
  ],
} as const;

const FILES = [
  ['/etc/raftwall/raftwall.yaml', 'configuration of the daemon'],
  ['/run/raftwall/raftwall.sock', "the daemon's API socket"],
  ['/var/lib/raftwall', "the daemon's data, such as the Raft log and the stored flows"],
] as const;

/**
 * @param daemon The program `raftwalld`, whose package this one does not build on.
 * @returns The manual pages by their file names.
 */
export function manPages(daemon: Command): Readonly<Record<string, string>> {
  return { 'raftwall.8': commandLinePage(), 'raftwalld.8': daemonPage(daemon) };
}

function commandLinePage(): string {
  const program = createProgram(() => {});
  const globals = new Set(addGlobalOptions(new Command()).options.map(({ flags }) => flags));
  const isOwn = ({ flags }: Option) => !globals.has(flags);
  const page = head(program, '[options] command [arguments]');
  page
    .section('Description')
    .paragraph(`${sentence(program.description())} Options can come before or after the command.`)
    .section('Options');
  addOptions(page, program.options);
  page.section('Commands');
  for (const command of commandsBelow(program)) {
    page.subsection(synopsis(command)).paragraph(sentence(command.description()));
    addOptions(page, ownOptions(command));
  }
  page
    .section("conntrackd's options")
    .paragraph(
      'These are for existing runbooks and notify scripts. If several are given, the last one applies.',
    );
  addOptions(page, createVerbProgram().options.filter(isOwn));
  addExitCodes(page, 'raftwall');
  page
    .section('Environment')
    .entry('RAFTWALL_SOCKET', "the daemon's socket, unless --socket or --url is given")
    .entry('NO_COLOR', 'if set, disables colours');
  addFiles(page);
  return page
    .section('See also')
    .paragraph('raftwalld(8), conntrack(8), conntrackd(8), keepalived(8)')
    .toString();
}

function daemonPage(program: Command): string {
  const page = head(program, '[options]');
  page
    .section('Description')
    .paragraph(
      `${sentence(program.description())} It runs in the foreground, logs to stderr, and notifies systemd when it has started.`,
    )
    .section('Options');
  addOptions(page, program.options);
  page
    .section('Signals')
    .entry('SIGTERM, SIGINT', 'hand the traffic over, then exit; a second SIGINT exits at once')
    .entry(
      'SIGHUP',
      'reload the configuration. This applies log.level, capture.filter, sets, rules.managed, comparison.ignore, backupAddresses, the tokens and the certificates. The log names the other changed keys, which need a restart. A file with an error changes nothing.',
    );
  addExitCodes(page, 'raftwalld');
  addFiles(page);
  return page.section('See also').paragraph('raftwall(8), keepalived(8), nft(8)').toString();
}

/** NAME has the form that makewhatis(8) reads. */
function head(program: Command, usage: string): ManPage {
  const purpose = program.description();
  return new ManPage(program.name(), SECTION)
    .section('Name')
    .paragraph(`${program.name()} - ${purpose.charAt(0).toLowerCase()}${purpose.slice(1)}`)
    .section('Synopsis')
    .paragraph(usage, program.name());
}

/** Names from below the program, and the arguments, those that may be left out in brackets. */
function synopsis(command: Command): string {
  const above = command.parent?.parent ? `${command.parent.name()} ` : '';
  const names = command.registeredArguments.map((argument) =>
    argument.required ? ` <${argument.name()}>` : ` [${argument.name()}]`,
  );
  return `${above}${command.name()}${names.join('')}`;
}

function addOptions(page: ManPage, options: readonly Option[]): void {
  for (const { flags, description, defaultValue } of options) {
    const fallback = typeof defaultValue === 'string' ? ` (default: ${defaultValue})` : '';
    page.entry(flags, `${description}${fallback}`);
  }
}

function addExitCodes(page: ManPage, program: keyof typeof EXIT_CODES): void {
  page.section('Exit status');
  for (const [code, meaning] of EXIT_CODES[program]) page.entry(code, meaning);
}

function addFiles(page: ManPage): void {
  page.section('Files');
  for (const [file, meaning] of FILES) page.entry(file, meaning);
}

function sentence(text: string): string {
  return `${text.charAt(0).toUpperCase()}${text.slice(1)}.`;
}
