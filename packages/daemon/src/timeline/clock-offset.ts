import { formats, type PeerCalls, topic } from '@raftwall/replicator';
import { isTime } from './stored-event.ts';

/** A member's wall clock. */
export const timelineClock = topic('timeline-clock', formats.none, formats.number);

export const answerMs = 1_500;
/** A smaller offset is not corrected, so that members with NTP all show the same times. */
const offsetStepMs = 100;

/** @returns how far that member's clock is ahead; null if it does not answer */
export async function askClockOffset(
  calls: PeerCalls,
  id: string,
  wallClockMs: () => number,
): Promise<number | null> {
  const askedAtMs = wallClockMs();
  const readMs = await calls.ask(id, timelineClock, undefined, { timeoutMs: answerMs });
  if (!isTime(readMs)) return null;
  // A reading between the question and the answer shows no offset, however slow the answer was.
  const nearestMs = Math.min(Math.max(readMs, askedAtMs), wallClockMs());
  return Math.round((readMs - nearestMs) / offsetStepMs) * offsetStepMs || 0;
}
