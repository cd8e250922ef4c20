import { setTimeout as sleep } from 'node:timers/promises';
import { type NodeStatus, RefusedError, UnreachableError } from '@raftwall/admin-api/client';
import type { DaemonConfig } from '@raftwall/daemon/config';
import { NO_CLUSTER_YET } from '@raftwall/daemon/setup';
import { clientOf } from '../setup/startup.ts';

export type DaemonState =
  | { readonly kind: 'stopped' }
  | { readonly kind: 'waiting'; readonly reason: string }
  | { readonly kind: 'member'; readonly status: NodeStatus };

const pollMs = 200;

export async function daemonState(config: DaemonConfig): Promise<DaemonState> {
  try {
    return { kind: 'member', status: await clientOf(config).status() };
  } catch (error) {
    if (error instanceof UnreachableError) return { kind: 'stopped' };
    if (error instanceof RefusedError && error.message.startsWith(NO_CLUSTER_YET))
      return { kind: 'waiting', reason: error.message };
    throw error;
  }
}

/** @returns Whether the condition held within that time. */
export async function holdsWithin(
  limitMs: number,
  condition: () => Promise<boolean> | boolean,
): Promise<boolean> {
  const deadlineMs = performance.now() + limitMs;
  while (!(await condition())) {
    if (performance.now() >= deadlineMs) return false;
    await sleep(pollMs);
  }
  return true;
}

/** @returns Whether the node's status fulfilled the condition within that time. */
export function statusWithin(
  config: DaemonConfig,
  limitMs: number,
  condition: (status: NodeStatus) => boolean,
): Promise<boolean> {
  return holdsWithin(limitMs, async () => {
    const state = await daemonState(config);
    return state.kind === 'member' && condition(state.status);
  });
}
