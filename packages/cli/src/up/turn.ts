import { setTimeout as sleep } from 'node:timers/promises';
import type { DaemonConfig } from '@raftwall/daemon/config';
import { ask, type Contact } from '@raftwall/daemon/setup';
import { CommandError } from '../errors.ts';
import { reachableMembers } from './daemon-state.ts';

const retryMs = 300;
const extendMs = 10_000;
const waitMsMax = 900_000;

/**
 * Runs `work` while no other `raftwall up` of the cluster does such work. It takes the turn on every member that answers, in the
 * order of their ids, so two commands cannot block each other. A member that restarts forgets the turn, and the others keep it.
 * @param work Gets the members whose commands this one has waited for.
 */
export async function inTurn<Result>(
  config: DaemonConfig,
  report: (line: string) => void,
  work: (predecessors: readonly string[]) => Promise<Result>,
): Promise<Result> {
  const id = `${config.node.id} (pid ${process.pid})`;
  const request = (member: Contact, isWanted: boolean): Promise<string | null> =>
    ask(member, 'turn', { id, isWanted }).catch(() => null);
  const taken: Contact[] = [];
  const holders = new Set<string>();
  const onWait = (holder: string): void => {
    if (!holders.has(holder)) report(`Waiting for raftwall up on ${holder}`);
    holders.add(holder);
  };
  let extending: Promise<unknown> = Promise.resolve();
  const timer = setInterval(() => {
    extending = Promise.all(taken.map((it) => request(it, true)));
  }, extendMs);
  try {
    for (const member of await reachableMembers(config)) {
      await waitForTurn(id, () => request(member, true), onWait);
      taken.push(member);
    }
    return await work([...holders].map((it) => it.split(' ')[0]!));
  } finally {
    clearInterval(timer);
    await extending;
    await Promise.all(taken.map((it) => request(it, false)));
  }
}

async function waitForTurn(
  id: string,
  request: () => Promise<string | null>,
  onWait: (holder: string) => void,
): Promise<void> {
  const deadlineMs = performance.now() + waitMsMax;
  for (; ; await sleep(retryMs)) {
    const holder = await request();
    if (holder === null || holder === id) return;
    if (performance.now() > deadlineMs)
      throw new CommandError(`raftwall up on ${holder} has not finished`, 'Check it there.');
    onWait(holder);
  }
}
