// Restarts raftwalld on one member at a time, and stops at the first member that does not return.
import type { MemberStatus, NodeStatus } from '@raftwall/admin-api/client';
import type { DaemonConfig } from '@raftwall/daemon/config';
import { ask } from '@raftwall/daemon/setup';
import { CommandError } from '../errors.ts';
import type { Services } from '../setup/services.ts';
import { clientOf } from '../setup/startup.ts';
import { restartDaemon } from './daemon-control.ts';
import { holdsWithin, reachableMembers } from './daemon-state.ts';
import { inTurn } from './turn.ts';

/** The other members learn of a return a moment after the member's own command. */
const returnMsMax = 10_000;

/**
 * @param before The status from the start of this command. A member that was down then, and not for a restart, does not count.
 * @throws {CommandError} If another member has not returned, or this one does not.
 */
export function restartInTurn(
  services: Services,
  config: DaemonConfig,
  before: NodeStatus,
  report: (line: string) => void,
): Promise<void> {
  return inTurn(config, report, async (predecessors) => {
    await requireReturns(config, before, predecessors);
    await announceRestart(config, true);
    await restartDaemon(services, config, report);
    await announceRestart(config, false);
  });
}

/**
 * The others remember an unfinished restart, for commands that begin after this one has failed or was killed.
 * @returns The members whose restart is unfinished, as any member knows them.
 */
export async function announceRestart(
  config: DaemonConfig,
  isUnderWay: boolean,
): Promise<readonly string[]> {
  const request = { id: config.node.id, isUnderWay };
  const members = await reachableMembers(config);
  const answers = members.map((it) => ask(it, 'restart', request).catch(() => []));
  return (await Promise.all(answers)).flat();
}

async function requireReturns(
  config: DaemonConfig,
  before: NodeStatus,
  predecessors: readonly string[],
): Promise<void> {
  const unfinished = await announceRestart(config, false);
  let missing: readonly string[] = [];
  const haveReturned = async (): Promise<boolean> => {
    missing = missingMembers(await clientOf(config).status(), before, { predecessors, unfinished });
    return missing.length === 0;
  };
  if (await holdsWithin(returnMsMax, haveReturned)) return;
  throw new CommandError(
    `raftwalld was not restarted here, because ${missing.join(', ')} has not returned from a restart or a failure`,
    'The same could happen here. See journalctl -u raftwalld and raftwall status there, fix the cause, and run raftwall up there and then here. To restart in spite of that: systemctl restart raftwalld.',
  );
}

/** The other members that are worse off than before a `raftwall up`. */
export function missingMembers(
  now: NodeStatus,
  before: NodeStatus,
  restarts: { readonly predecessors: readonly string[]; readonly unfinished: readonly string[] },
): readonly string[] {
  const isMissing = ({ id, reachable, ready, witness }: MemberStatus): boolean => {
    const earlier = before.members.find((it) => it.id === id);
    const isUnfinished = restarts.unfinished.includes(id);
    const hadTurn = restarts.predecessors.includes(id);
    if (!reachable) return isUnfinished || hadTurn || earlier?.reachable === true;
    const isNeverReady = witness || Boolean(now.trial);
    const wasReady = earlier?.reachable === true && earlier.ready === true;
    return !ready && !isNeverReady && (isUnfinished || wasReady);
  };
  return now.members.filter((it) => it.id !== now.node && isMissing(it)).map(({ id }) => id);
}
