import { RefusedError, UnreachableError } from '@raftwall/admin-api/client';
import { type Command, CommanderError } from 'commander';
import { adviceOn } from './advice.ts';
import type { VerbOptions } from './commands/verbs.ts';
import { createClient, type GlobalOptions, namesTarget, type Run } from './context.ts';
import { UsageError } from './errors.ts';
import { EXIT, type ExitCode } from './exit-codes.ts';
import { flagOf } from './flow-filters.ts';
import { createProgram } from './program.ts';
import { commandsBelow } from './program-tree.ts';
import type { Terminal } from './terminal.ts';
import { asksForVerb, createVerbProgram, givenVerbs } from './verb-program.ts';

/** What the program needs of its process. */
export interface Environment {
  readonly terminal: Terminal;
  readonly variables: NodeJS.ProcessEnv;
}

interface Choice {
  readonly run: Run;
  readonly options: GlobalOptions;
}

/**
 * `raftwall` as a program.
 * @param argv Arguments without interpreter and script.
 * @returns The exit code (see `EXIT`).
 */
export async function main(argv: readonly string[], environment: Environment): Promise<ExitCode> {
  const isVerb = asksForVerb(argv);
  try {
    const choice = isVerb ? await chooseVerb(argv, environment) : chooseCommand(argv, environment);
    if (choice === null) return EXIT.done;
    const client = createClient(choice.options, environment.variables);
    const json = choice.options.json === true;
    const verbose = choice.options.verbose === true;
    const isTargetNamed = namesTarget(choice.options, environment.variables);
    const isOnThisMachine = choice.options.url === undefined;
    const { terminal } = environment;
    return await choice.run({ client, isTargetNamed, isOnThisMachine, terminal, json, verbose });
  } catch (error) {
    const code = report(error, environment.terminal);
    // Notify scripts written for conntrackd test for exactly 1.
    return isVerb && code !== EXIT.done ? EXIT.refused : code;
  }
}

async function chooseVerb(argv: readonly string[], environment: Environment): Promise<Choice> {
  const program = mute(createVerbProgram(), environment);
  program.parse(argv, { from: 'user' });
  const options = program.opts<VerbOptions & GlobalOptions>();
  const { runVerb } = await import('./commands/verbs.ts');
  return { run: runVerb(options, givenVerbs(argv)), options };
}

function chooseCommand(argv: readonly string[], environment: Environment): Choice | null {
  let choice: Choice | null = null;
  const program = createProgram((run, command) => {
    choice = { run, options: command.optsWithGlobals() };
  });
  mute(program, environment);
  for (const command of commandsBelow(program)) mute(command, environment);
  program.parse(argv, { from: 'user' });
  return choice;
}

/** Commander throws instead of ending the process, and writes where the program writes. */
function mute(command: Command, { terminal }: Environment): Command {
  command.showHelpAfterError('Run the command with --help for its usage.');
  return command.exitOverride().configureOutput({
    writeOut: (text) => void terminal.out(text).catch(() => undefined),
    writeErr: (text) => terminal.err(text),
    // The defaults would create `process.stdout`.
    getOutHelpWidth: () => terminal.screen?.size.columns ?? 80,
    getOutHasColors: () => terminal.isInteractive,
  });
}

function report(error: unknown, terminal: Terminal): ExitCode {
  // Commander has told the person already; help and version are no failures.
  if (error instanceof CommanderError) return error.exitCode === 0 ? EXIT.done : EXIT.usage;
  const told = error instanceof Error ? error.message : String(error);
  // The reader of stdout has had enough, such as head(1).
  if (error instanceof Error && 'code' in error && error.code === 'EPIPE') return EXIT.done;
  // The API names what it was asked by; a person gave an option.
  const message = told.replace(/^querystring\/(\w+)/, (_, name: string) => flagOf(name));
  terminal.err(`raftwall: ${message}\n${adviceOn(error)}\n`);
  const isMisused = error instanceof RefusedError && error.problem === 'bad-request';
  if (error instanceof UsageError || isMisused) return EXIT.usage;
  return error instanceof UnreachableError ? EXIT.unreachable : EXIT.refused;
}
