import { execFileSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { getPriority, setPriority } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const unit = readFileSync(
  new URL('../../../../deploy/systemd/raftwalld.service', import.meta.url),
  'utf8',
);
const processNice = Number(/^Nice=(-?\d+)$/m.exec(unit)?.[1] ?? 0);
const afterStart = [...unit.matchAll(/^ExecStartPost=[-+]*(.*renice.*)$/gm)].map(([, command]) => command);

/** The environment in which raftwalld starts at the unit's `Nice=`, through a `node` that comes first in PATH. */
export function launcherEnvironment(
  directory: string,
  isProfiled: boolean,
): Record<string, string> {
  const programs = join(directory, 'bin');
  const profiler = isProfiled ? `--import "${new URL('profiler.js', import.meta.url)}"` : '';
  const command = `exec nice -n ${processNice - getPriority()} "${process.execPath}" ${profiler} "$@"`;
  mkdirSync(programs, { recursive: true });
  writeFileSync(join(programs, 'node'), `#!/bin/sh\n${command}\n`, { mode: 0o755 });
  return {
    PATH: `${programs}:${process.env['PATH']}`,
    BENCH_PROFILE_REQUEST: profileRequest(directory),
  };
}

/** Gives raftwalld a code cache for this Node.js, as it has in a package. Another version may have built the checkout. */
export function writeCodeCache(): void {
  const script = new URL('../../../daemon/scripts/code-cache.js', import.meta.url);
  execFileSync(process.execPath, [fileURLToPath(script)]);
}

/** The file through which a firewall's profiler gets its requests. */
export function profileRequest(directory: string): string {
  return join(directory, 'profile-request');
}

/** Runs the unit's `ExecStartPost=`. The data thread and the compiler keep their priority. */
export function reniceMainThread(pid: number): void {
  execFileSync('sh', ['-ec', afterStart.join('\n')], {
    env: { ...process.env, MAINPID: `${pid}` },
  });
}

/** Gives a running process the priority of raftwalld's data thread. */
export function prefer(pid: number): void {
  for (const thread of readdirSync(`/proc/${pid}/task`)) setPriority(Number(thread), processNice);
}
