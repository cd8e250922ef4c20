import { execFileSync, spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { gateParts, longParts, suitesNamed } from '../../scripts/runner/parts.js';

const ROOT = join(import.meta.dirname, '..', '..');
const options = { cwd: ROOT, encoding: 'utf8' } as const;
const [gate, long] = [gateParts, longParts].map(Object.keys);

/** The runner's own test has a tag only in the text of a toy file. */
const hasLongTests = (file: string): boolean =>
  !file.endsWith('test-runner.test.ts') &&
  /tags: \['long'\]|\/size\.ts'/.test(readFileSync(join(ROOT, file), 'utf8'));

describe('the parts of the tests', () => {
  it('every test file runs in a long part, or whole in the gate', () => {
    const script = `import { planJobs } from './scripts/runner/jobs.js';
      import { gateParts, longParts } from './scripts/runner/parts.js';
      const jobs = await planJobs({ ...gateParts, ...longParts }, process.cwd());
      console.log(JSON.stringify(jobs));`;
    const linesOf = (file, ...args) => execFileSync(file, args, options).trim().split('\n');
    const jobs = JSON.parse(
      execFileSync('node', ['--input-type=module', '--eval', script], options),
    );
    const planned = jobs.flatMap((job) =>
      gate.includes(job.part) ? job.files.filter((file) => !hasLongTests(file)) : job.files,
    );
    const files = linesOf('git', 'ls-files', '-co', '--exclude-standard', '*.test.ts');
    expect(files.length).toBeGreaterThan(300);
    expect(files.filter((file) => !planned.includes(file))).toEqual([]);
  });

  it('each suite can be run alone by its name', () => {
    for (const { name } of Object.values(longParts).flat())
      expect(suitesNamed(name, longParts).map((suite) => suite.name)).toEqual([name]);
  });

  it('the nightly workflow runs every long part', () => {
    const workflow = readFileSync(join(ROOT, '.github/workflows/nightly.yml'), 'utf8');
    expect(workflow).toContain(`part: [${long.join(', ')}]`);
  });

  it('the manual describes every part and names every suite', () => {
    const page = readFileSync(join(ROOT, 'docs/internals/testing.md'), 'utf8');
    const rows = [...page.matchAll(/^\| `([a-z0-9-]+)` \|/gm)].map(([, name]) => name);
    expect(rows).toEqual([...gate, ...long]);
    for (const { name } of Object.values(longParts).flat()) expect(page).toContain(`\`${name}\``);
  });

  it('an unknown part is refused before any set-up, with the names of the parts', () => {
    const args = ['scripts/test.sh', '--long', 'sok'];
    const { status, stdout, stderr } = spawnSync('bash', args, options);
    expect({ status, stdout }).toEqual({ status: 2, stdout: '' });
    expect(stderr).toContain('There is no part "sok" here.');
    for (const parts of [gate, long]) expect(stderr).toContain(parts.join(' '));
  });
});
