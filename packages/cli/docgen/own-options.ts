import type { Command, Option } from 'commander';

/** The options of a command, without those that it repeats from the command above it. */
export function ownOptions({ options, parent }: Command): readonly Option[] {
  return options.filter(({ flags }) => !parent?.options.some((it) => it.flags === flags));
}
