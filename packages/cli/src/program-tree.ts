import type { Command, Option } from 'commander';

/** All commands, each followed by those below it. */
export function commandsBelow(program: Command): readonly Command[] {
  return program.commands.flatMap((command) => [command, ...commandsBelow(command)]);
}

/** The options of a command, without those that it repeats from the command above it. */
export function ownOptions({ options, parent }: Command): readonly Option[] {
  return options.filter(({ flags }) => !parent?.options.some((it) => it.flags === flags));
}
