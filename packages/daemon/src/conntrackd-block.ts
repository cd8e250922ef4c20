import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { OWN_TABLE } from '@raftwall/netlink/constants';
import type { DaemonConfig } from './config/options.ts';
import { messageOf } from './failure-text.ts';
import type { Logger } from './logger.ts';

/** The nftables table with the rules. */
export const CONNTRACKD_TABLE = `inet ${OWN_TABLE}_conntrackd`;

const nftTimeoutMs = 10_000;
/** Deleting a table fails if there is none. */
const removal = `add table ${CONNTRACKD_TABLE}; delete table ${CONNTRACKD_TABLE}`;

/**
 * Drops conntrackd's traffic on `node.blockConntrackdPorts`. The conntrackd of a standby sends each flow that raftwalld writes there
 * to the MASTER, whose conntrackd deletes and creates it. raftwalld replicates that, and the loop breaks the sessions.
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
  const rule = `meta l4proto { tcp, udp } th dport { ${ports.join(', ')} } drop`;
  const chains = ['input', 'output'].map(
    (hook) => `chain ${hook} { type filter hook ${hook} priority -10; ${rule}; }`,
  );
  await nft(`${removal}; table ${CONNTRACKD_TABLE} { ${chains.join('; ')}; }`).catch((error) =>
    logger.error(`Could not block conntrackd's traffic. Stop conntrackd. ${messageOf(error)}`),
  );
  return () => nft(removal).catch(() => undefined);
}

function nft(commands: string): Promise<unknown> {
  const env = { ...process.env, PATH: `${process.env['PATH'] ?? ''}:/usr/sbin:/sbin` };
  return promisify(execFile)('nft', [commands], { env, timeout: nftTimeoutMs });
}
