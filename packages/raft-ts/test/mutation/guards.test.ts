import { spawn } from 'node:child_process';
import { text as readText } from 'node:stream/consumers';
import { afterAll, describe, expect, it } from 'vitest';
import { type Guard, guards } from './guards.ts';
import { Sandbox } from './sandbox.ts';
import { killIfHung } from './watchdog.ts';

interface Run {
  readonly failed: readonly string[];
  readonly passed: number;
}

function testOf(bug: number): string {
  return `test/bugs/b${String(bug).padStart(2, '0')}.test.ts`;
}

/** Behind a removed guard there may be no end. */
const endlessMs = 10_000;
/** While nothing is removed there is one. */
const patienceMs = 60_000;

describe('removal of a guard is caught', { timeout: 10 * patienceMs }, () => {
  const sandbox = new Sandbox();
  const table: string[] = [];
  const bugs = [...new Set(guards.map(({ bug }) => bug))];

  async function run(bug: number, limitMs: number): Promise<Run> {
    const program = sandbox.pathOf('test/mutation/run-files.ts');
    const child = spawn(process.execPath, [program, sandbox.pathOf(testOf(bug))]);
    const endWatch = killIfHung(child, limitMs);
    const [output, errors] = await Promise.all([readText(child.stdout), readText(child.stderr)]);
    endWatch();
    const lines = output.split('\n').filter((line) => line.startsWith('{'));
    const results = lines.map((line) => JSON.parse(line) as { name?: string; passed?: number });
    const summary = results.find(({ passed }) => passed !== undefined);
    const failed = results.flatMap(({ name }) => (name === undefined ? [] : [name]));
    // It hung, or broke down before it could say anything.
    if (summary === undefined) failed.push(child.killed ? 'the test hangs' : errors.trim());
    return { failed, passed: summary?.passed ?? 0 };
  }

  function without({ edits }: Guard): void {
    const texts = new Map<string, string>();
    for (const { file, find, replace } of edits) {
      const text = texts.get(file) ?? sandbox.original(file);
      expect(text.split(find).length - 1, `"${find}" in ${file}`).toBe(1);
      texts.set(
        file,
        text.replace(find, () => replace),
      );
    }
    for (const [file, text] of texts) sandbox.write(file, text);
  }

  afterAll(() => {
    sandbox.remove();
    console.log(['bug  guard that was removed, and what fails then', ...table].join('\n'));
  });

  it.each(bugs.map((bug) => ({ bug })))(
    'B$bug passes while nothing is removed',
    async ({ bug }) => {
      const { failed, passed } = await run(bug, patienceMs);
      expect(failed).toEqual([]);
      expect(passed).toBeGreaterThan(0);
    },
  );

  it.each(guards)('B$bug fails without: $guard', async (guard) => {
    without(guard);
    const { failed } = await run(guard.bug, endlessMs);
    for (const { file } of guard.edits) sandbox.restore(file);
    table.push(`B${String(guard.bug).padEnd(3)} ${guard.guard}: ${failed[0] ?? 'NOTHING'}`);
    expect(failed).not.toEqual([]);
  });
});
