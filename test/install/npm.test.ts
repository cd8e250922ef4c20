import { spawnSync } from 'node:child_process';
import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { expectCluster, REPOSITORY, scratch, succeed } from './installed-cluster.ts';

/** @returns the tarballs */
function pack(...options: string[]): string[] {
  const directory = scratch();
  succeed(
    REPOSITORY,
    'npm',
    'pack',
    '--silent',
    '--ignore-scripts',
    '--pack-destination',
    directory,
    ...options,
  );
  return readdirSync(directory).map((name) => join(directory, name));
}

/** @returns the directory of the commands */
function install(place: 'project' | 'global', sources: readonly string[]): string {
  const directory = scratch();
  writeFileSync(join(directory, 'package.json'), '{}');
  const options = place === 'global' ? ['--global', '--prefix', directory] : [];
  expect(succeed(directory, 'npm', 'install', ...options, ...sources)).not.toContain('EBADENGINE');
  return join(directory, place === 'global' ? 'bin' : 'node_modules/.bin');
}

it('the tarball of the whole runs a cluster', () => expectCluster(install('global', pack())));

it('the tarballs of the workspaces run a cluster', () =>
  expectCluster(install('project', pack('--workspaces'))));

it.each(['project', 'global'] as const)(
  'the last commit, by its git URL, runs a cluster: %s',
  (place) => expectCluster(install(place, [`git+file://${REPOSITORY}`])),
);

it('a fresh clone refuses to pack an empty tarball, and installs without the development tools', () => {
  const cwd = scratch();
  succeed(cwd, 'git', 'clone', '--quiet', REPOSITORY, '.');
  const { status, stderr } = spawnSync('npm', ['pack'], { cwd, encoding: 'utf8' });
  expect(status).toBe(1);
  expect(stderr).toContain('Run npm ci, then npm pack.');
  succeed(cwd, 'npm', 'ci', '--omit=dev');
});
