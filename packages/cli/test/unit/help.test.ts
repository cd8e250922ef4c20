import { expect, it } from 'vitest';
import { createProgram } from '../../src/program.ts';

it('the help gives each command one line under its task, with the rare ones last', () => {
  const program = createProgram(() => undefined);
  const groups = program.helpInformation().trimEnd().split('\n\n').slice(3);
  expect(groups[0]).toMatch(/^Set up:\n.* {2}init .*\n {2}trial\b/s);
  expect(groups.at(-1)).toMatch(/^Rarely needed:\n.*\n {2}activations .*\n {2}help /s);
  const lines = groups.flatMap((it) => it.split('\n').slice(1));
  expect(lines.map((it) => it.split(' ')[2]).sort()).toEqual(
    [...program.commands.map((it) => it.name()), 'help'].sort(),
  );
  expect(program.commands.filter((it) => it.summary() === '').map((it) => it.name())).toEqual([]);
});

it.each(['list', 'delete', 'mark', 'watch'])('the help of flows %s lists its filters', (name) => {
  const flows = createProgram(() => undefined).commands.find((it) => it.name() === 'flows');
  const help = flows?.commands.find((it) => it.name() === name)?.helpInformation() ?? '';
  expect(help).toMatch(/--src <prefix>.*--nat-port <port>/s);
  expect(help.includes('--limit')).toBe(name === 'list');
});
