import { createSocket, type Socket } from 'node:dgram';
import { once } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import { CONNTRACKD_TABLE } from '@raftwall/netlink/constants';
import type { DaemonConfig } from '../config/options.ts';
import { messageOf } from '../runtime/failure-text.ts';
import type { Logger } from '../runtime/logger.ts';
import { runTool } from '../runtime/tool-output.ts';

const table = `inet ${CONNTRACKD_TABLE}`;
const loopback = '127.0.0.1';
const nftTimeoutMs = 10_000;
const leaseSeconds = 5;
const renewMs = 1_000;
/** Deleting a table fails if there is none. */
const removal = `add table ${table}; delete table ${table}`;

/**
 * Drops conntrackd's traffic on `node.blockConntrackdPorts`. The conntrackd of a standby sends each flow that raftwalld writes there
 * to the MASTER, whose conntrackd deletes and creates it. raftwalld replicates that, and the loop breaks the sessions.
 *
 * The rules act only while heartbeats arrive, so a saved copy does not block a conntrackd that runs without raftwalld.
 *
 * @returns The way to remove the rules. A failure is only logged, because the rules matter only while conntrackd runs.
 */
export async function blockConntrackd(
  { node, api, cluster, kernel }: DaemonConfig,
  logger: Pick<Logger, 'error'>,
): Promise<() => Promise<unknown>> {
  const own = [node.listen, api.listen, ...cluster.members.map(({ address }) => address)];
  const isFree = (port: number): boolean => own.every((it) => it?.port !== port);
  const ports = (node.blockConntrackdPorts ?? []).filter(isFree);
  if (ports.length === 0 || !kernel.apply) return () => Promise.resolve();
  const socket = createSocket('udp4');
  const stopping = new AbortController();
  const install = (): Promise<unknown> => nft(rulesOf(ports, socket.address().port));
  const report = (error: unknown): void =>
    logger.error(`Could not block conntrackd's traffic. Stop conntrackd. ${messageOf(error)}`);
  const installed = once(socket.bind(0, loopback), 'listening').then(install);
  const keeping = installed.then(() => keep(socket, install, stopping.signal)).catch(report);
  await installed.catch(() => undefined);
  return async () => {
    stopping.abort();
    await keeping;
    socket.close();
    await nft(removal).catch(() => undefined);
  };
}

/** A heartbeat is dropped by its own rule. If it can be sent, the rules are gone. */
async function keep(
  socket: Socket,
  install: () => Promise<unknown>,
  signal: AbortSignal,
): Promise<void> {
  const { port } = socket.address();
  while (await delay(renewMs, true, { signal }).catch(() => false)) {
    const error = await new Promise((resolve) => socket.send('', port, loopback, resolve));
    if (error === null) await install();
  }
}

function rulesOf(ports: readonly number[], heartbeatPort: number): string {
  const block = `meta l4proto { tcp, udp } th dport { ${ports.join(', ')} } meta mark & 0 @alive drop`;
  return `${removal}; table ${table} {
    set alive { type mark; size 16; flags dynamic, timeout; timeout ${leaseSeconds}s; elements = { 0 }; }
    chain heartbeat {
      type filter hook output priority -500
      oif lo udp sport ${heartbeatPort} udp dport ${heartbeatPort} update @alive { meta mark & 0 } drop
    }
    chain input { type filter hook input priority -10; ${block}; }
    chain output { type filter hook output priority -10; ${block}; }
  }`;
}

async function nft(commands: string): Promise<void> {
  const { error } = await runTool('nft', [commands], { timeoutMs: nftTimeoutMs });
  if (error !== null) throw new Error(error);
}
