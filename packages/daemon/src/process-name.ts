import { readFileSync, writeFileSync } from 'node:fs';

const OTHERS = 'conntrackd';

/** A daemon that was started in conntrackd's place bears its name: agents and scripts look for the process by it. */
export function takeProcessName(argv0: string): void {
  if (argv0.split(' ')[0] === OTHERS) writeFileSync('/proc/self/comm', OTHERS);
}

/** For `top -H` and perf. */
export function nameThread(name: string): void {
  try {
    writeFileSync('/proc/thread-self/comm', name);
  } catch {
    // A sandbox may forbid it.
  }
}

/** A thread that `start` creates has the name from its first moment, because it inherits it. */
export function withThreadName<Result>(name: string, start: () => Result): Result {
  const own = readFileSync('/proc/thread-self/comm', 'utf8').trimEnd();
  nameThread(name);
  try {
    return start();
  } finally {
    nameThread(own);
  }
}
