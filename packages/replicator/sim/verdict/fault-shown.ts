import { isAmong } from '../../src/health/registry/problems.ts';
import type { Machine } from '../machine.ts';
import type { Site } from '../site.ts';
import { Violation } from '../world.ts';
import type { LastingFault } from './lasting-faults.ts';
import type { PlannedWork } from './planned-work.ts';
import { healthText, lastHealthOf } from './readings.ts';

const shownMsMax = 10_000;
/** A member that is lost after it has announced its stop looks like one that restarts, until this deadline. */
const restartMsMax = 20_000;

/**
 * A fault has just begun. Resolves when every running member has shown it, and not as planned.
 * While a daemon restarts, nothing can be reported to or from it, so the time counts from its return.
 *
 * @throws {Violation} If one has not within 10 s.
 */
export async function expectShown(
  { world, machines }: Site,
  { codes }: LastingFault,
  victim: Machine,
  { guest, restarting }: PlannedWork,
): Promise<void> {
  const isHiddenFrom = (it: Machine): boolean =>
    codes.includes('connection') &&
    restarting !== null &&
    it !== restarting &&
    (victim === restarting || victim === it);
  const isAway = (it: Machine): boolean =>
    it === restarting && it.hasPower && (!it.daemon?.consensus || it.daemon.isExiting);
  const hasShown = (it: Machine): boolean =>
    lastHealthOf(it)?.problems.some((found) => !found.inProgress && isAmong(found, codes)) ??
    !isAway(it);
  const startMs = world.nowMs;
  let sinceMs = startMs;
  let waiting = machines.filter((it) => it !== guest);
  while (waiting.length > 0) {
    if (machines.some(isAway)) sinceMs = world.nowMs;
    const overdueMs = world.nowMs - sinceMs - shownMsMax;
    const late = waiting.find((it) => overdueMs >= (isHiddenFrom(it) ? restartMsMax : 0));
    if (late !== undefined) {
      const shown = healthText(lastHealthOf(late));
      throw new Violation(`lasting fault: ${late.id} shows no ${codes.join(' or ')}: ${shown}`);
    }
    await world.sleep(100);
    waiting = waiting.filter((it) => !hasShown(it));
  }
  const isLate = world.nowMs - startMs > shownMsMax + 1;
  world.coverage.add(isLate ? 'fault shown later, beside a restart' : 'fault shown in 10 s');
}
