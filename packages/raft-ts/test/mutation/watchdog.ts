import type { ChildProcess } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';

const pollMs = 100;
/** The unit of the times in /proc. */
const tickMs = 10;

interface Usage {
  readonly cpuMs: number;
  readonly isAsleep: boolean;
}

/** Of a process or thread; null if it has exited. The fields are those of proc_pid_stat(5). */
function usageOf(directory: string): Usage | null {
  try {
    const fields = readFileSync(`${directory}/stat`, 'utf8').split(') ').at(-1)!.split(' ');
    const ticks = Number(fields[11]) + Number(fields[12]);
    return { cpuMs: ticks * tickMs, isAsleep: fields[0] === 'S' };
  } catch {
    return null;
  }
}

function areThreadsAsleep(directory: string): boolean {
  return readdirSync(`${directory}/task`).every(
    (thread) => usageOf(`${directory}/task/${thread}`)?.isAsleep,
  );
}

/**
 * Kills the process when it has computed or slept for `limitMs` from now on. The time in which it waits for a CPU or a disk does not
 * count, so a busy machine does not make it look hung.
 *
 * @returns a function that ends the watch
 */
export function killIfHung(child: ChildProcess, limitMs: number): () => void {
  const directory = `/proc/${child.pid}`;
  const earlierCpuMs = usageOf(directory)?.cpuMs ?? 0;
  let asleepMs = 0;
  const timer = setInterval(() => {
    const usage = usageOf(directory);
    if (usage === null) return;
    if (areThreadsAsleep(directory)) asleepMs += pollMs;
    if (usage.cpuMs - earlierCpuMs + asleepMs > limitMs) child.kill('SIGKILL');
  }, pollMs);
  return () => clearInterval(timer);
}
