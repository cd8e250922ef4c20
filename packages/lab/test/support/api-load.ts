import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'vitest';
import type { Cluster } from '../../src/index.ts';
import { LineProcess } from './line-process.ts';

export interface ApiLoad {
  /** A TLS listener on the leader's loopback. Default: its Unix socket. */
  readonly tls?: { host: string; port: number; servername: string; ca: string };
  readonly connections: number;
  /** Each connection repeats one of these. */
  readonly requests: readonly string[];
  /** Requests that are sent at once. Default 1. */
  readonly pipelined?: number;
  /** Whether a connection is replaced at the first byte of a response. Default false. */
  readonly closes?: boolean;
  readonly seconds: number;
}

/** @param line For example `GET /metrics`. */
export function requestOf(line: string, token?: string): string {
  const authorization = token === undefined ? '' : `authorization: Bearer ${token}\r\n`;
  return `${line} HTTP/1.1\r\nhost: localhost\r\n${authorization}\r\n`;
}

/** Changes with every election, activation and move of the VIPs. */
async function rolesOf(cluster: Cluster): Promise<unknown[]> {
  const roles = cluster.firewalls.map(async ({ raftwall, holdsVirtualAddress }) => {
    const { leader, term, active, epoch, ready } = JSON.parse(await raftwall.read('/v1/status'));
    return { leader, term, active, epoch, ready, holdsVirtualAddress };
  });
  return await Promise.all(roles);
}

/** Loads the leader's API from another process. Probes and `raftwall status` must work meanwhile, and no role may change. */
export async function expectStableUnderLoad(cluster: Cluster, load: ApiLoad): Promise<void> {
  const { id, namespace, raftwall } = await cluster.waitActive();
  // Leadership follows the active node after a few seconds, with or without load.
  await expect
    .poll(() => rolesOf(cluster))
    .toMatchObject(cluster.firewalls.map(() => ({ leader: id })));
  const before = await rolesOf(cluster);
  const target = load.tls ?? { path: raftwall.socket };
  const clients = new LineProcess(namespace, 'api-load', [JSON.stringify({ ...load, target })]);
  const probe = new LineProcess(namespace, 'api-probe', [JSON.stringify(target)]);
  try {
    await expect.poll(() => clients.ask('reads')).toBeGreaterThan(0);
    for (const endMs = performance.now() + load.seconds * 1000; performance.now() < endMs; ) {
      expect([await probe.ask('/healthz'), await probe.ask('/readyz')]).toEqual([200, 200]);
      const status = JSON.parse(await raftwall.command(['status', '--json']));
      expect(status).toMatchObject({ role: 'leader', ready: true });
      await sleep(500);
    }
  } finally {
    clients.close();
    probe.close();
  }
  expect(await rolesOf(cluster)).toEqual(before);
}
