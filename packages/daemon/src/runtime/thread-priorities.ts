import { readdirSync, readFileSync } from 'node:fs';
import { getPriority, setPriority } from 'node:os';

export const SET_THREAD_NAME = 'raftwall-sets';

/** In nice values: five more leave a thread a third of its share of a full core, and ten more a tenth. */
const [BELOW_DATA_PATH, BELOW_LEASE] = [5, 10];

/**
 * Lowers the threads that may wait when the cores are full. None goes below the default priority, so this needs a daemon that was started above it.
 *
 * Usually the data thread and the compiler go first, because a crash loses their backlog.
 * With a lease, the main thread does: if it waits as long as the lease lasts, no firewall has the VIPs.
 */
export function prioritizeThreads(hasLease: boolean): void {
  const startNice = getPriority();
  if (startNice >= 0) return;
  for (const thread of readdirSync('/proc/self/task').map(Number)) {
    try {
      setPriority(thread, Math.min(0, startNice + stepsDown(thread, hasLease)));
    } catch {
      // The thread has exited, or a sandbox forbids the call.
    }
  }
}

function stepsDown(thread: number, hasLease: boolean): number {
  const isMain = thread === process.pid;
  const name = readFileSync(`/proc/self/task/${thread}/comm`, 'utf8').trimEnd();
  if (isMain) return hasLease ? 0 : BELOW_DATA_PATH;
  return (hasLease ? BELOW_LEASE : 0) + (name === SET_THREAD_NAME ? BELOW_DATA_PATH : 0);
}
