import { pause, readEvents, until } from '../../base/tasks.ts';
import type { GroupContext } from '../group-context.ts';
import type { Capture } from './capture.ts';

interface Context extends Pick<GroupContext, 'clock' | 'kernel'> {
  readonly capture: Capture;
}

/** Waits for about `timeoutMs` until the log has everything that happened in this kernel before the call. Resolves with whether it has. */
export async function settle(
  { capture, kernel, clock }: Context,
  timeoutMs: number,
  readSilentChanges: () => Promise<void>,
): Promise<boolean> {
  // `caughtUp` may fail, or never resolve if the event socket overruns. Then only the changes that are already known are committed.
  const caughtUp = kernel
    .caughtUp()
    .then(readSilentChanges)
    .catch(() => undefined);
  await Promise.race([caughtUp, pause(clock, timeoutMs)]);
  const sinceMs = clock.nowMs();
  const isSettled = (): boolean => {
    // Flush at every poll, even if an earlier batch still waits for a slow disk. Otherwise another node may become active first, and the
    // log would refuse the remaining changes.
    capture.flushAll();
    return capture.oldestUncommittedMs < clock.nowMs() - sinceMs;
  };
  return until(clock, isSettled, { timeoutMs, lookMs: 5 });
}

/** Like `settle`, but flows in mode `delayed` keep their delay. */
export async function commitCaptured(
  { capture, kernel, clock }: Context,
  timeoutMs: number,
): Promise<boolean> {
  await readEvents(kernel, clock);
  const sinceMs = clock.nowMs();
  const isCommitted = (): boolean => {
    if (capture.isCommittedUntil(sinceMs)) return true;
    capture.flush();
    return false;
  };
  return await until(clock, isCommitted, { timeoutMs, lookMs: 2 });
}
