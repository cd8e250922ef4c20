import { expect, it } from 'vitest';
import { runTool } from '../../src/runtime/tool-output.ts';

it.each([1, 20_000])('a program reads %i lines unchanged, from a pipe or a file', async (count) => {
  const input = 'a "$HOME" `b` \\\nEND\n'.repeat(count);
  const script = '[ -p /dev/stdin ] || [ -f /dev/stdin ] && cat';
  const { text, error } = await runTool('sh', ['-c', script], { input });
  expect([error, text === input]).toEqual([null, true]);
});

it.each([
  ['no-such-program', 'no-such-program is not installed'],
  ['false', 'false failed: it exited with 1'],
])('the error of %s names the program that was to read', async (file, error) => {
  expect(await runTool(file, [], { input: 'a\n' })).toMatchObject({ error });
});
