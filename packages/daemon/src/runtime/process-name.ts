import { readFileSync, writeFileSync } from 'node:fs';

const OTHERS = 'conntrackd';

/** Node.js 24 calls every process MainThread. A daemon that was started in conntrackd's place takes that name: scripts search for it. */
export function takeProcessName(argv0: string): void {
  nameThread(argv0.split(' ')[0] === OTHERS ? OTHERS : 'raftwalld');
}

/** For `top -H` and perf. */
export function nameThread(name: string): void {
  try {
    writeFileSync('/proc/thread-self/comm', name);
  } catch {
    // A sandbox may forbid it.
  }
}

/** A thread that `start` creates has the name from its first moment, because it inherits it. Pass the name to a Worker too, or Node.js 24 replaces it. */
export function withThreadName<Result>(name: string, start: (name: string) => Result): Result {
  const own = readFileSync('/proc/thread-self/comm', 'utf8').trimEnd();
  nameThread(name);
  try {
    return start(name);
  } finally {
    nameThread(own);
  }
}
