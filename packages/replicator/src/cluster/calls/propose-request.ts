import { NotLeaderError, ProposalDroppedError, ProposalUnknownError } from 'raft-ts';
import type { Clock, Consensus, Outcome } from '../../base/ports.ts';
import { pause } from '../../base/tasks.ts';
import { type Command, encodeCommand } from '../log/command.ts';

/** An election or a transfer of leadership takes less. */
export const electionMs = 2_000;
const retryMs = 50;

/**
 * Proposes an operator's request. The log refuses proposals while leadership moves, as it does a few seconds after each activation, so a
 * request that is surely not in the log is proposed again.
 *
 * @param isRepeatable whether it may be in the log twice. Then it is also proposed again if its outcome is unknown.
 * @throws {Error} If it is still refused after an election's time, or its outcome is unknown.
 */
export async function proposeRequest(
  command: Command,
  { consensus, clock }: { readonly consensus: Consensus; readonly clock: Clock },
  isRepeatable = false,
): Promise<Outcome> {
  for (const deadlineMs = clock.nowMs() + electionMs; ; await pause(clock, retryMs)) {
    try {
      return await consensus.propose(encodeCommand(command));
    } catch (error) {
      const isRefused = error instanceof NotLeaderError || error instanceof ProposalDroppedError;
      const mayRepeat = isRefused || (isRepeatable && error instanceof ProposalUnknownError);
      if (!mayRepeat || clock.nowMs() >= deadlineMs) throw error;
    }
  }
}
