import { deleteInetTable } from '@raftwall/netlink';
import { OWN_TABLES } from '@raftwall/netlink/constants';
import { messageOf } from './failure-text.ts';
import type { Logger } from './logger.ts';

/** Removes the nftables tables of an earlier run, whatever its configuration was. A crash or a saved ruleset leaves them. */
export async function removeStaleTables(logger: Logger): Promise<void> {
  for (const name of OWN_TABLES) {
    const table = `the nftables table inet ${name} of an earlier run`;
    try {
      if (await deleteInetTable(name)) logger.info(`Removed ${table}.`);
    } catch (error) {
      logger.warn(`Could not check for ${table}: ${messageOf(error)}`);
    }
  }
}
