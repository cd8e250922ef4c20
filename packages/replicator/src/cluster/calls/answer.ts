import { countBy, type ReplicatorCounters } from '../../base/metrics.ts';
import type { Clock, Consensus } from '../../base/ports.ts';
import { pause } from '../../base/tasks.ts';
import { type Command, encodeCommand } from '../log/command.ts';

export interface AnswerDependencies {
  readonly consensus: Consensus;
  readonly clock: Clock;
  readonly counters: ReplicatorCounters;
}

/** Pause before an answer that the log has not taken is given again. */
const retryMs = 200;

/**
 * Gives a member's answer through the log. It may be lost with a leader, and whoever asked would wait for it to the last; to say it
 * twice does no harm.
 *
 * @param waitedForMs Nobody waits for it any longer: the last failure is thrown.
 */
export async function giveAnswer(
  command: Command,
  waitedForMs: number,
  { consensus, clock, counters }: AnswerDependencies,
): Promise<void> {
  const bytes = encodeCommand(command);
  const deadlineMs = clock.nowMs() + waitedForMs;
  for (;;) {
    try {
      await consensus.propose(bytes);
      return;
    } catch (error) {
      if (clock.nowMs() + retryMs >= deadlineMs) throw error;
      countBy(counters.retries, 'answer');
    }
    await pause(clock, retryMs);
  }
}
