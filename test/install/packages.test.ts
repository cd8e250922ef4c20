import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { expectCluster, REPOSITORY, scratch, succeed } from './installed-cluster.ts';

const BUILD = 'deploy/packages/build.sh';

function packagesIn(directory: string): Record<'deb' | 'rpm' | 'tar', string> {
  const find = (end: string): string =>
    join(directory, readdirSync(directory).find((name) => name.endsWith(end))!);
  return { deb: find('.deb'), rpm: find('.rpm'), tar: find('.tar.gz') };
}

function buildFast(...options: string[]) {
  const directory = scratch();
  succeed(REPOSITORY, 'bash', BUILD, '--fast', '--output', directory, ...options);
  return packagesIn(directory);
}

function expectNoLintError({ deb, rpm }: { deb: string; rpm: string }): void {
  succeed(REPOSITORY, 'lintian', '--no-cfg', '--fail-on', 'error', deb);
  const report = succeed(
    REPOSITORY,
    'rpmlint',
    '--rpmlintrc',
    'deploy/rpm/raftwall.rpmlintrc',
    rpm,
  );
  expect(report).toContain(' 0 errors');
}

/** Into a directory with a space in its name. @returns it */
function unpack(tarball: string): string {
  const directory = join(scratch(), 'my tools');
  mkdirSync(directory);
  succeed(directory, 'tar', '-xf', tarball, '--strip-components=1');
  return directory;
}

it('one command in a fresh clone builds packages without a lint error; the tarball runs anywhere', async () => {
  const clone = scratch();
  succeed(clone, 'git', 'clone', '--quiet', REPOSITORY, '.');
  succeed(clone, 'npm', 'run', 'dist');
  const packages = packagesIn(join(clone, 'dist'));
  expectNoLintError(packages);
  expect(succeed('/', 'rpm', '--query', '--requires', '--package', packages.rpm)).not.toMatch(
    /libnode|libicu|libuv/,
  );
  const [top, links] = [unpack(packages.tar), scratch()];
  for (const name of ['raftwall', 'raftwalld'])
    symlinkSync(join(top, 'bin', name), join(links, name));
  await expectCluster(links);
});

it('--system-node builds packages that require Node.js and carry none', async () => {
  const packages = buildFast('--system-node');
  expect(succeed('/', 'dpkg-deb', '--field', packages.deb, 'Depends')).toContain(
    'nodejs (>= 20.19)',
  );
  expect(succeed('/', 'rpm', '--query', '--requires', '--package', packages.rpm)).toContain(
    'nodejs(engine) >= 20.19',
  );
  expectNoLintError(packages);
  const top = unpack(packages.tar);
  expect(existsSync(join(top, 'lib/raftwall/bin/node'))).toBe(false);
  await expectCluster(join(top, 'bin'));
});

it('H14 the RPM has the SELinux module, and installs it before the FIFO is created', () => {
  const directory = scratch();
  succeed(REPOSITORY, 'bash', BUILD, '--fast', '--system-node', '--output', directory, 'rpm');
  const query = (what: string): string =>
    succeed(directory, 'rpm', '--query', what, '--package', '*.rpm');
  const [, file] = /semodule -X 200 -i (\S+).*restorecon.*systemd-tmpfiles/s.exec(
    query('--scripts'),
  )!;
  expect(query('--list').split('\n')).toContain(file);
});

it('two builds give the same bytes', () => {
  const [first, second] = [buildFast(), buildFast()];
  for (const format of ['deb', 'rpm', 'tar'] as const)
    expect(readFileSync(first[format]).equals(readFileSync(second[format])), format).toBe(true);
});

it.each([
  [['dep'], 'Unknown argument: dep'],
  [['--output'], '--output needs a directory.'],
])('refuses %j, with the usage', (args, message) => {
  const { status, stderr } = spawnSync('bash', [BUILD, ...args], {
    cwd: REPOSITORY,
    encoding: 'utf8',
  });
  expect(status).toBe(2);
  expect(stderr).toContain(`${message}\nUsage:`);
});
