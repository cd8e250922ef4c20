import { execFileSync, spawnSync } from 'node:child_process';
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';

const REPOSITORY = join(import.meta.dirname, '../..');
const SCRIPT = 'deploy/packages/node.sh';
const text = readFileSync(join(REPOSITORY, SCRIPT), 'utf8');
const version = `v${/VERSION=(.*)/.exec(text)![1]}`;
const name = `node-${version}-linux-${process.arch}`;

/** A copy of the script, and a mirror in a directory. Its archive is laid out as a release. */
function withMirror() {
  const cwd = mkdtempSync(join(tmpdir(), 'raftwall-node-'));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  for (const path of ['scripts', 'deploy/packages'])
    cpSync(join(REPOSITORY, path), join(cwd, path), { recursive: true });
  const pack = `mkdir -p ${version} ${name}/bin && touch ${name}/LICENSE ${name}/bin/npm
    printf '#!/bin/sh\\necho ${version}\\n' >${name}/bin/node && chmod +x ${name}/bin/node
    tar -cz ${name} | tee ${version}/${name}.tar.gz | sha256sum`;
  const checksum = execFileSync('sh', ['-ec', pack], { cwd, encoding: 'utf8' }).slice(0, 64);
  const env = { ...process.env, XDG_CACHE_HOME: cwd, NODEJS_ORG_MIRROR: `file://${cwd}` };
  return {
    cwd,
    checksum,
    fetch: () => spawnSync('bash', [SCRIPT], { cwd, env, encoding: 'utf8' }),
  };
}

it('a download of Node.js with another checksum ends the build, and is not kept', () => {
  const { cwd, fetch } = withMirror();
  expect(fetch()).toMatchObject({
    status: 1,
    stdout: '',
    stderr: expect.stringContaining(`${name}.tar.gz does not have the SHA-256 checksum`),
  });
  expect(readdirSync(join(cwd, 'raftwall'))).toEqual([]);
});

it('a download with the pinned checksum is unpacked once', () => {
  const { cwd, checksum, fetch } = withMirror();
  writeFileSync(join(cwd, SCRIPT), text.replaceAll(/[0-9a-f]{64}/g, checksum));
  const { stdout } = fetch();
  const files = readdirSync(stdout.trim(), { recursive: true });
  expect(files.sort()).toEqual(['LICENSE', 'ORIGIN', 'bin', 'bin/node']);
  rmSync(join(cwd, version), { recursive: true });
  expect(fetch()).toMatchObject({ status: 0, stdout, stderr: '' });
});

it('each use of an older release than the pinned one has a warning', () => {
  const { cwd, fetch } = withMirror();
  const kept = join(cwd, 'raftwall', name);
  mkdirSync(kept, { recursive: true });
  writeFileSync(join(kept, 'ORIGIN'), 'Node.js 24.1.0 from conda-forge\n');
  expect(fetch()).toMatchObject({
    status: 0,
    stdout: `${kept}\n`,
    stderr: expect.stringContaining('24.1.0 from conda-forge is older than the pinned'),
  });
});

it("conda-forge's libgcc gets the GPL beside its exception, and no library may lack a license", () => {
  const { cwd } = withMirror();
  for (const path of ['conda-meta', 'share/licenses'])
    mkdirSync(join(cwd, path), { recursive: true });
  const license = 'GPL-3.0-only WITH GCC-exception-3.1';
  const record = { name: 'libgcc', license, files: ['libgcc_s.so'], extracted_package_dir: cwd };
  writeFileSync(join(cwd, 'conda-meta/libgcc.json'), JSON.stringify(record));
  writeFileSync(join(cwd, 'libgcc_s.so'), '');
  const args = ['deploy/packages/conda-licenses.mjs', cwd, cwd];
  const print = (): string => execFileSync('node', args, { cwd, encoding: 'utf8', stdio: 'pipe' });
  expect.soft(print).toThrow('libgcc has no license text');
  writeFileSync(join(cwd, 'share/licenses/EXCEPTION'), 'The exception');
  expect(print()).toMatch(/The exception\s+GNU GENERAL PUBLIC LICENSE/);
});
