import { execFileSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { setPriority } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { unitEnvironment, unitNice } from '@raftwall/lab';

/** The environment in which raftwalld starts at the unit's priority, and with the profiler if that is wanted. */
export function launcherEnvironment(
  directory: string,
  isProfiled: boolean,
): Record<string, string> {
  const profiler = isProfiled ? `--import "${new URL('profiler.js', import.meta.url)}"` : '';
  return {
    ...unitEnvironment(directory, profiler),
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

/** Puts a running process above all that have a nice value. The highest priority is 99. */
export function setRealTime(pid: number, priority: number): void {
  execFileSync('chrt', ['--all-tasks', '--rr', '--pid', String(priority), String(pid)]);
}

/** Takes a process out of real time. */
export function setNormalPolicy(pid: number): void {
  execFileSync('chrt', ['--all-tasks', '--other', '--pid', '0', String(pid)]);
}

/** Gives a running process the priority of raftwalld's data thread. */
export function prefer(pid: number): void {
  for (const thread of readdirSync(`/proc/${pid}/task`)) setPriority(Number(thread), unitNice());
}
