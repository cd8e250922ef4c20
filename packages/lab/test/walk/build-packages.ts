import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const BUILD = join(import.meta.dirname, '../../../../deploy/packages/build.sh');

/** vitest's global setup: all files of a run install the same packages. */
export function setup({ provide }) {
  const given = process.env['RAFTWALL_WALK_PACKAGES'];
  if (given) return provide('packages', given);
  const directory = mkdtempSync(join(tmpdir(), 'raftwall-packages-'));
  process.once('exit', () => rmSync(directory, { recursive: true }));
  execFileSync('bash', [BUILD, '--no-build', '--fast', '--output', directory], { stdio: 'pipe' });
  provide('packages', directory);
}
