import { setTimeout as sleep } from 'node:timers/promises';
import type { MemberStatus, NodeStatus } from '@raftwall/admin-api/client';
import type { Run } from '../context.ts';
import { UsageError } from '../errors.ts';
import { EXIT } from '../exit-codes.ts';
import { membersText } from '../output/status-text.ts';
import { jsonText } from '../output/table.ts';

const POLL_MS = 200;

/** `members add NODE ADDRESS --wait SECONDS`: adds it, says how far it has come, and returns when it is in sync; 4 if that takes longer. */
export function addMemberAndWait(id: string, address: string, seconds: string): Run {
  const limitSeconds = Number(seconds);
  if (seconds.trim() === '' || !(limitSeconds >= 0)) {
    throw new UsageError(`--wait must be a number of seconds, not ${seconds}`);
  }
  return async ({ client, terminal, json }) => {
    await client.changeMembers({ kind: 'add', id, address });
    const goalIndex = (await client.status()).commitIndex;
    const deadlineMs = performance.now() + limitSeconds * 1000;
    for (let shown = ''; ; await sleep(POLL_MS)) {
      const status = await client.status();
      const { isCaughtUp, text } = progressOf(id, goalIndex, status);
      if (text !== shown) terminal.err(`${text}\n`);
      shown = text;
      if (isCaughtUp) {
        await terminal.out(json ? jsonText(status.members) : membersText(status.members));
        return EXIT.done;
      }
      if (performance.now() > deadlineMs || terminal.stopped.aborted) {
        terminal.err(`raftwall: ${id} has not caught up after ${limitSeconds} s\n`);
        return EXIT.notReady;
      }
    }
  };
}

/** How far a new member has come towards the log index that was committed when it was added. */
function progressOf(
  id: string,
  goalIndex: number,
  { members }: NodeStatus,
): { isCaughtUp: boolean; text: string } {
  const member = members.find((one) => one.id === id);
  if (member === undefined) return { isCaughtUp: false, text: `${id} is not a member` };
  const { level, witness, role } = member;
  const hasLog = hasReached(member, goalIndex);
  // Only who has the log gets a vote, and only who has said so himself is in sync: who leads, and who is asked, does not matter.
  const isComplete = witness ? (hasLog ?? role !== 'learner') : level && hasLog !== false;
  if (isComplete) return { isCaughtUp: true, text: `${id} has caught up` };
  return { isCaughtUp: false, text: `${id} ${hasLog ? kernelText : logText(member, goalIndex)}` };
}

const kernelText = 'has the log and is loading the flows into its kernel';

/** null: the asked node does not know how much of the log it has. */
function hasReached({ matchIndex, behind }: MemberStatus, goalIndex: number): boolean | null {
  if (matchIndex === null) return null;
  return matchIndex >= goalIndex || behind === 0;
}

function logText({ matchIndex, reachable }: MemberStatus, goalIndex: number): string {
  if (matchIndex === null) return reachable ? 'is connected' : 'is not connected yet';
  const percent = Math.floor((100 * matchIndex) / goalIndex);
  const behind = goalIndex - matchIndex;
  return `has the log up to ${matchIndex} of ${goalIndex} (${percent} %, ${behind} behind)`;
}
