import { readFile } from 'node:fs/promises';
import { deleteTable } from '@raftwall/netlink';
import { DRILL_TABLE, NFT_FAMILIES } from '@raftwall/netlink/constants';
import { listTables } from '@raftwall/netlink/internal';
import { runTool } from '../runtime/tool-output.ts';

/**
 * Ends the counting of a move or of a change of the rules. When a base chain is deleted, the kernel drops every packet that waits in an
 * NFQUEUE. So if a program may be using one, only the rules go, and the empty chains stay.
 *
 * @returns whether the table existed
 */
export async function removeCountingTable(family: 'ip' | 'ip6' | 'inet'): Promise<boolean> {
  if (!(await mayHaveQueues())) return await deleteTable(DRILL_TABLE, NFT_FAMILIES[family]);
  if (!listTables().some((it) => it.family === family && it.name === DRILL_TABLE)) return false;
  const { error } = await runTool('nft', ['flush', 'table', family, DRILL_TABLE]);
  if (error !== null) throw new Error(error);
  return true;
}

/** The file exists once the module is loaded, and only root may read it. */
function mayHaveQueues(): Promise<boolean> {
  return readFile('/proc/net/netfilter/nfnetlink_queue', 'utf8').then(
    (queues) => queues !== '',
    ({ code }: NodeJS.ErrnoException) => code !== 'ENOENT',
  );
}
