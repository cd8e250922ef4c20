import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { isWaitingForCluster, type NodeStatus, UnreachableError } from '@raftwall/admin-api/client';
import { type DaemonConfig, reportedConfig } from '@raftwall/daemon/config';
import { ask, type Contact, type Endpoint, parseEndpoint, placeOf } from '@raftwall/daemon/setup';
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
    if (isWaitingForCluster(error)) return { kind: 'waiting', reason: error.message };
    throw error;
  }
}

/** How this command reaches a member, with the certificate of this node. */
export function contactOf(config: DaemonConfig, id: string, address: Endpoint): Contact {
  const files = config.peers.tls!;
  const [ca, cert, key] = [files.ca, files.cert, files.key].map((it) => readFileSync(it));
  return { ...placeOf(config, id, address), tls: { ca, cert, key } };
}

/** In the order of their ids, with this node. */
export async function reachableMembers(config: DaemonConfig): Promise<readonly Contact[]> {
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

/** The configuration that raftwalld runs. The API hides some values, such as a hook's arguments, so the member port is asked too. */
export async function runningConfig(wanted: DaemonConfig): Promise<DaemonConfig> {
  const shown = reportedConfig(await clientOf(wanted).config(), wanted);
  const { id, listen } = shown.node;
  if (listen.text !== wanted.node.listen.text || !shown.peers.secretFile) return shown;
  const whole = await ask(contactOf(wanted, id, listen), 'config', {}).catch(() => null);
  return whole === null ? shown : reportedConfig(whole, wanted);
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
