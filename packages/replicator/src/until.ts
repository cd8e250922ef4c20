import type { Clock, Kernel } from './ports.ts';

/** Looks again and again whether something is so; resolves with whether it was within `timeoutMs`. */
export async function until(
  clock: Clock,
  isSo: () => boolean,
  { timeoutMs, lookMs = 20 }: { readonly timeoutMs: number; readonly lookMs?: number },
): Promise<boolean> {
  const deadlineMs = clock.nowMs() + timeoutMs;
  while (!isSo()) {
    if (clock.nowMs() >= deadlineMs) return false;
    await pause(clock, lookMs);
  }
  return true;
}

/** Resolves when the kernel's events so far are handled, or after `timeoutMs`: a socket that overruns may drop the barrier. */
export function readEvents(
  kernel: Pick<Kernel, 'caughtUp'>,
  clock: Clock,
  timeoutMs = 500,
): Promise<void> {
  return new Promise((resolve) => {
    let cancel: (() => void) | undefined;
    let isDone = false;
    const done = (): void => {
      isDone = true;
      cancel?.();
      resolve();
    };
    kernel.caughtUp().then(done, done);
    // A kernel that is read in this thread needs no timer.
    void Promise.resolve().then(() => {
      if (!isDone) cancel = clock.setTimer(timeoutMs, resolve);
    });
  });
}

export function pause(clock: Clock, delayMs: number): Promise<void> {
  return new Promise((resolve) => void clock.setTimer(delayMs, resolve));
}
