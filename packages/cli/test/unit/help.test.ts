import { expect, it } from 'vitest';
import { createProgram } from '../../src/program.ts';

it('the help lists every command under its task, and the set-up first', () => {
  const program = createProgram(() => undefined);
  if (!program.commands.some((it) => it.name() === 'trial')) program.command('trial');
  const groups = program.helpInformation().split('\n\n').slice(3);
  expect(groups[0]).toMatch(/^Set up:\n {2}init .*\n {2}trial\b/s);
  expect(groups.at(-1)?.match(/^(?: {2})?\w+/gm)).toEqual(['Other', '  version', '  help']);
});

it.each(['list', 'delete', 'mark', 'watch'])('the help of flows %s lists its filters', (name) => {
  const flows = createProgram(() => undefined).commands.find((it) => it.name() === 'flows');
  const help = flows?.commands.find((it) => it.name() === name)?.helpInformation() ?? '';
  expect(help).toMatch(/--src <prefix>.*--nat-port <port>/s);
  expect(help.includes('--limit')).toBe(name === 'list');
});
