import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';

const ticksPerSecond = Number(execFileSync('getconf', ['CLK_TCK'], { encoding: 'utf8' }));

/** Microseconds of CPU that a process and its threads have used, user and system. */
function cpuUsOf(pid: number): number {
  return cpuUsIn(readFileSync(`/proc/${pid}/stat`, 'utf8'));
}

/** The same, of the text of a `stat` file of a process or a thread (proc_pid_stat(5), fields 14 and 15). */
export function cpuUsIn(stat: string, userField = 14): number {
  const [user, system] = stat
    .slice(stat.lastIndexOf(')') + 2)
    .split(' ')
    .slice(userField - 3);
  return ((Number(user) + Number(system)) * 1e6) / ticksPerSecond;
}

/** With that of its child processes that have exited. */
export function cpuUsWithChildren(pid: number): number {
  const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
  return cpuUsIn(stat) + cpuUsIn(stat, 16);
}

/** Only that of its child processes that have exited. */
export function cpuUsOfChildren(pid: number): number {
  return cpuUsIn(readFileSync(`/proc/${pid}/stat`, 'utf8'), 16);
}

/** The same of several processes together. */
export function cpuUsOfAll(pids: readonly number[]): number {
  return pids.reduce((sum, pid) => sum + cpuUsOf(pid), 0);
}
