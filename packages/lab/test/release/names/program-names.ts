import { join } from 'node:path';
import { FakeNode } from '../../../../admin-api/test/fixtures/fake-node.ts';
import type { createProgram } from '../../../../cli/src/program.ts';
import type { Field } from '../../../../daemon/src/config/field.ts';

type Command = ReturnType<typeof createProgram>;

const load = (tree: string, file: string) => import(join(tree, 'packages', file));

/** Commands, arguments and flags of `raftwall` and `raftwalld`. An alias counts as a name. */
export async function commandNames(tree: string): Promise<string[]> {
  const programs: Command[] = [
    (await load(tree, 'cli/dist/program.js')).createProgram(() => undefined),
    (await load(tree, 'cli/dist/verb-program.js')).createVerbProgram(),
    (await load(tree, 'daemon/dist/program.js')).createDaemonProgram(),
  ];
  return programs.flatMap((program) => [...namesOfCommand(program, '')]);
}

function* namesOfCommand(command: Command, parent: string): Generator<string> {
  for (const name of [command.name(), ...command.aliases()]) {
    const words = `${parent}${name}`;
    yield `command ${words}`;
    for (const at of command.registeredArguments.keys()) yield `argument ${words} ${at + 1}`;
    for (const { short, long, required, optional } of command.options) {
      const value = required || optional ? ' VALUE' : '';
      for (const flag of [short, long]) if (flag) yield `flag ${words} ${flag}${value}`;
    }
    for (const below of command.commands) yield* namesOfCommand(below, `${words} `);
  }
}

type Fields = Readonly<Record<string, Field<unknown>>>;

/** The keys of raftwall.yaml. */
export async function configNames(tree: string): Promise<string[]> {
  const keys = (fields: Fields, parent: string): string[] =>
    Object.entries(fields).flatMap(([key, { children }]) => [
      `config ${parent}${key}`,
      ...keys(children ?? {}, `${parent}${key}.`),
    ]);
  return keys((await load(tree, 'daemon/dist/config/draft.js')).configFields, '');
}

/** Metrics with their types, from a scrape. Labels come from the registry: a scrape shows only those that have had a value. */
export async function metricNames(tree: string, scrape: string): Promise<string[]> {
  const { NodeRegistry } = await load(tree, 'admin-api/dist/index.js');
  const { ReplicatorCounters } = await load(tree, 'replicator/dist/index.js');
  const all = new NodeRegistry();
  all.observe({ node: new FakeNode(), counters: new ReplicatorCounters(), tableUsage: () => ({}) });
  const metrics: { name: string; labelNames: string[] }[] = all.registry.getMetricsAsArray();
  return [
    ...[...scrape.matchAll(/^# TYPE (.*)$/gm)].map(([, typed]) => `metric ${typed}`),
    ...metrics.flatMap(({ name, labelNames }) => labelNames.map((it) => `label ${name} ${it}`)),
  ];
}
