import { setTimeout as sleep } from 'node:timers/promises';
import type { DaemonConfig } from '@raftwall/daemon/config';
import { ask, type Contact, parseEndpoint } from '@raftwall/daemon/setup';
import { CommandError } from '../errors.ts';
import { contactOf, daemonState } from './daemon-state.ts';

const retryMs = 300;
const extendMs = 10_000;
const waitMsMax = 900_000;

/**
 * Runs `work` while no other `raftwall up` of the cluster does such work. It takes the turn on every member that answers, in the
 * order of their ids, so two commands cannot block each other. A member that restarts forgets the turn, and the others keep it.
 */
export async function inTurn<Result>(
  config: DaemonConfig,
  report: (line: string) => void,
  work: () => Promise<Result>,
): Promise<Result> {
  const id = `${config.node.id} (pid ${process.pid})`;
  const request = (member: Contact, isWanted: boolean): Promise<string | null> =>
    ask(member, 'turn', { id, isWanted }).catch(() => null);
  const taken: Contact[] = [];
  let extending: Promise<unknown> = Promise.resolve();
  const timer = setInterval(() => {
    extending = Promise.all(taken.map((it) => request(it, true)));
  }, extendMs);
  try {
    for (const member of await reachableMembers(config)) {
      await waitForTurn(id, () => request(member, true), report);
      taken.push(member);
    }
    return await work();
  } finally {
    clearInterval(timer);
    await extending;
    await Promise.all(taken.map((it) => request(it, false)));
  }
}

async function waitForTurn(
  id: string,
  request: () => Promise<string | null>,
  report: (line: string) => void,
): Promise<void> {
  const deadlineMs = performance.now() + waitMsMax;
  for (let shown = ''; ; await sleep(retryMs)) {
    const holder = await request();
    if (holder === null || holder === id) return;
    if (performance.now() > deadlineMs)
      throw new CommandError(`raftwall up on ${holder} has not finished`, 'Check it there.');
    if (holder !== shown) report(`Waiting for raftwall up on ${holder}`);
    shown = holder;
  }
}

async function reachableMembers(config: DaemonConfig): Promise<readonly Contact[]> {
  const state = await daemonState(config);
  const members = state.kind === 'member' ? state.status.members : [];
  return members
    .filter(({ reachable }) => reachable)
    .toSorted((a, b) => (a.id < b.id ? -1 : 1))
    .flatMap(({ id, address, links }) => {
      const inUse = links?.find(({ state }) => state === 'in-use')?.address ?? address;
      const endpoint = id === config.node.id ? config.node.listen : parseEndpoint(inUse, 0);
      return endpoint ? contactOf(config, id, endpoint) : [];
    });
}
