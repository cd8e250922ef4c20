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
  copyFileSync(join(ROOT, 'package.json'), join(cwd, 'package.json'));
  mkdirSync(join(cwd, 'scripts'));
  writeFileSync(join(cwd, 'scripts/test.sh'), 'cat /proc/$PPID/comm');

  const parent = execFileSync('npm', ['run', '--silent', script], { cwd, encoding: 'utf8' });
  expect(parent).toMatch(/^npm/);
});

it('an option that npm has taken for itself is refused', () => {
  const args = ['run', '--silent', 'test:long', '--fresh', '--', '--list'];
  const { status, stdout, stderr } = spawnSync('npm', args, { cwd: ROOT, encoding: 'utf8' });
  expect({ status, stdout }).toEqual({ status: 2, stdout: '' });
  expect(stderr).toContain('npm did not pass --fresh on. Write it after "--".');
});
