import { execFileSync, spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { describe, expect, it } from 'vitest';

const ROOT = join(import.meta.dirname, '..', '..');
const run = (file: string, ...args: string[]): string =>
  execFileSync(file, args, { cwd: ROOT, encoding: 'utf8' }).trim();

const gate = run('bash', 'scripts/test.sh', '--list');
const long = run('bash', 'scripts/test.sh', '--long', '--list');
const namesIn = (parts: string) => parts.split('\n').map((line) => line.split(' ')[0]);

describe('the parts of the tests', () => {
  it('every test file runs in the gate or in a long part', () => {
    const projects = new Set(`${gate}\n${long}`.match(/--project \S+/g));
    const options = [...projects].flatMap((option) => option.split(' '));
    const listing = run(
      'node',
      'node_modules/vitest/vitest.mjs',
      'list',
      '--filesOnly',
      ...options,
      '--json',
    );
    const listed = new Set(JSON.parse(listing).map(({ file }) => relative(ROOT, file)));
    const files = run('git', 'ls-files', '-co', '--exclude-standard', '*.test.ts').split('\n');
    expect(files.length).toBeGreaterThan(300);
    expect(files.filter((file) => !listed.has(file))).toEqual([]);
  });

  it('the nightly workflow runs every long part', () => {
    const workflow = readFileSync(join(ROOT, '.github/workflows/nightly.yml'), 'utf8');
    expect(workflow.match(/(?<=^ +- \{ part: )[\w-]+/gm)).toEqual(namesIn(long));
  });

  it('the manual describes every part', () => {
    const page = readFileSync(join(ROOT, 'docs/internals/testing.md'), 'utf8');
    const rows = [...page.matchAll(/^\| `([a-z0-9-]+)` \|/gm)].map(([, name]) => name);
    expect(rows).toEqual([...namesIn(gate), ...namesIn(long)]);
  });

  it('an unknown part is refused before any set-up, with the names of the parts', () => {
    const options = { cwd: ROOT, encoding: 'utf8' } as const;
    const { status, stdout, stderr } = spawnSync(
      'bash',
      ['scripts/test.sh', '--long', 'sok'],
      options,
    );
    expect({ status, stdout }).toEqual({ status: 2, stdout: '' });
    expect(stderr).toContain('There is no part "sok" here.');
    for (const parts of [gate, long]) expect(stderr).toContain(namesIn(parts).join(' '));
  });
});
