import { execFileSync, spawnSync } from 'node:child_process';
import { copyFileSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';

const ROOT = join(import.meta.dirname, '..', '..');

// npm passes a signal on to its child, but a shell in between would not.
it.each(['test', 'test:long'])('in npm run %s, the runner is the child of npm', (script) => {
  const cwd = mkdtempSync(join(tmpdir(), 'raftwall-npm-'));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  mkdirSync(join(cwd, 'scripts/runner'), { recursive: true });
  for (const file of ['package.json', 'scripts/test.sh', 'scripts/checkout.sh'])
    copyFileSync(join(ROOT, file), join(cwd, file));
  writeFileSync(
    join(cwd, 'scripts/runner/main.js'),
    `import { readFileSync } from 'node:fs';
    console.log(readFileSync('/proc/' + process.ppid + '/comm', 'utf8'));`,
  );

  const parent = execFileSync('npm', ['run', '--silent', script], { cwd, encoding: 'utf8' });
  expect(parent).toMatch(/^npm/);
});

it.each(['--list', '--fresh', '--nightly'])('%s is refused if npm has taken it', (option) => {
  const args = ['run', '--silent', 'test:long', option, '--', '--list'];
  const { status, stdout, stderr } = spawnSync('npm', args, { cwd: ROOT, encoding: 'utf8' });
  expect({ status, stdout }).toEqual({ status: 2, stdout: '' });
  expect(stderr).toContain(`npm did not pass ${option} on. Write it after "--".`);
});
