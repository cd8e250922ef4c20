import { Command } from 'commander';
import type { VerbOptions } from './commands/verbs.ts';
import { addGlobalOptions } from './global-options.ts';

/** conntrackd's verbs, so that its runbooks and notify scripts work with this program. */
export function createVerbProgram(): Command {
  return addGlobalOptions(new Command('raftwall'))
    .description("conntrackd's options. Every failure exits 1")
    .option('-i [table]', 'list the flows that this node captured: ct or expect')
    .option('-e [table]', 'list the flows that other nodes captured: ct or expect')
    .option('-x', 'with -i or -e: print XML, one flow per line')
    .option('-c [table]', 'resync the kernel and the replicated table, and wait for the result')
    .option('-R [table]', 'same as -c')
    .option('-B', 'same as -c')
    .option('-n', 'same as -c')
    .option('-f [cache]', 'no effect; accepts internal or external')
    .option('-t', 'no effect')
    .option(
      '-F [table]',
      'on the MASTER or active node, with --yes: delete all forwarded flows; on a standby: same as -c',
    )
    .option(
      '-s [topic]',
      'statistics: ct, network, cache, runtime, link, queue, rsqueue, process or expect',
    )
    .option('-k', 'shut the daemon down gracefully, and wait until it has exited')
    .option('--yes', 'confirm -F on the MASTER or active node')
    .option('-C <file>', "conntrackd's configuration file; ignored")
    .allowExcessArguments(false);
}

/** Global options whose value is the next argument. */
const WITH_VALUE = new Set(['--socket', '--url', '--token-file', '--ca-file', '-C']);

/** Whether the first thing on the command line that is no global option and no consent is a verb of conntrackd. */
export function asksForVerb(argv: readonly string[]): boolean {
  for (let at = 0; at < argv.length; at += 1) {
    const argument = argv[at] ?? '';
    if (WITH_VALUE.has(argument)) at += 1;
    else if (!/^--(json|verbose|yes|socket=|url=|token-file=|ca-file=)/.test(argument)) {
      return /^-[iexcfFRBntsk]$/.test(argument);
    }
  }
  return false;
}

/** The verbs that were given, in their order. */
export function givenVerbs(argv: readonly string[]): (keyof VerbOptions)[] {
  return argv
    .filter((argument) => /^-[iexcfFRBntsk]$/.test(argument))
    .map((argument) => argument.slice(1) as keyof VerbOptions);
}
