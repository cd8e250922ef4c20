import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { hasLongTests } from '../../scripts/runner/jobs.js';
import { gateParts, longParts, platformInputs, suitesNamed } from '../../scripts/runner/parts.js';
import { unchangedPlatformParts } from '../../scripts/runner/platform-parts.js';

const ROOT = join(import.meta.dirname, '..', '..');
const options = { cwd: ROOT, encoding: 'utf8' } as const;
const [gate, long] = [gateParts, longParts].map(Object.keys);

/** The runner's own test has a tag only in the text of a toy file. */
const isWhole = (file: string): boolean =>
  file.endsWith('test-runner.test.ts') || !hasLongTests(join(ROOT, file));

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
      gate.includes(job.part) ? job.files.filter(isWhole) : job.files,
    );
    const files = linesOf('git', 'ls-files', '-co', '--exclude-standard', '*.test.ts');
    expect(files.length).toBeGreaterThan(300);
    expect(files.filter((file) => !planned.includes(file))).toEqual([]);
    const repeated = jobs.filter((job) => job.suite.beyondGate).flatMap((job) => job.files);
    const inGate = jobs.filter((job) => gate.includes(job.part)).flatMap((job) => job.files);
    expect(repeated.filter((file) => inGate.includes(file) && isWhole(file))).toEqual([]);
  });

  it('the inputs of the platform parts exist', () => {
    expect(long).toEqual(expect.arrayContaining(Object.keys(platformInputs)));
    const paths = Object.values(platformInputs).flat();
    expect(paths.filter((path) => !existsSync(join(ROOT, path)))).toEqual([]);
  });

  it('a platform part is left out until one of its inputs differs from the upstream branch', () => {
    const cwd = mkdtempSync(join(tmpdir(), 'raftwall-inputs-'));
    onTestFinished(() => rmSync(cwd, { recursive: true }));
    const author = ['-c', 'user.name=test', '-c', 'user.email=test@localhost'];
    const git = (...args) => execFileSync('git', [...author, ...args], { cwd, stdio: 'ignore' });
    const running = () => {
      const unchanged = unchangedPlatformParts(cwd);
      return Object.keys(platformInputs).filter((part) => !unchanged.includes(part));
    };
    expect(running()).toEqual(Object.keys(platformInputs));

    git('init', '--initial-branch=main');
    git('commit', '--allow-empty', '--message=first');
    git('checkout', '--track', '-b', 'work', 'main');
    expect(running()).toEqual([]);
    mkdirSync(join(cwd, 'packages/netlink'), { recursive: true });
    writeFileSync(join(cwd, 'packages/netlink/new.ts'), '');
    expect(running()).toEqual(['old-kernel']);
    git('add', '.');
    git('commit', '--message=second');
    expect(running()).toEqual(['old-kernel']);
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
