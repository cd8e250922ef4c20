import { readdirSync, readFileSync } from 'node:fs';
import { getPriority } from 'node:os';
import { cpuUsIn } from './process-cpu.ts';

/** Microseconds of CPU that each thread of a process has used, by thread id; a thread that has ended is left out. */
export function threadCpuUs(pid: number): ReadonlyMap<number, number> {
  const threads = readdirSync(`/proc/${pid}/task`);
  return new Map(threads.flatMap((thread) => usageOf(pid, thread)));
}

function usageOf(pid: number, thread: string): readonly (readonly [number, number])[] {
  try {
    return [[Number(thread), cpuUsIn(readFileSync(`/proc/${pid}/task/${thread}/stat`, 'utf8'))]];
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return [];
    throw error;
  }
}

/** The CPU of the busiest threads since `before`. Threads are numbered in the order of their ids. */
export function threadsText(pid: number, before: ReadonlyMap<number, number>): string {
  const after = threadCpuUs(pid);
  const ids = [...after.keys()].sort((left, right) => left - right);
  return busiestThreads(before, after, 6)
    .filter(({ us }) => us > 0)
    .map(({ thread, us }) => {
      const name = thread === pid ? 'main' : `#${ids.indexOf(thread)}`;
      return `${name} ${us / 1000} ms (nice ${getPriority(thread)})`;
    })
    .join(', ');
}

/** What the busiest threads have used since, most first. */
export function busiestThreads(
  before: ReadonlyMap<number, number>,
  after: ReadonlyMap<number, number>,
  count: number,
): readonly { readonly thread: number; readonly us: number }[] {
  return [...after]
    .map(([thread, us]) => ({ thread, us: us - (before.get(thread) ?? 0) }))
    .sort((left, right) => right.us - left.us)
    .slice(0, count);
}
