import { deleteTable } from '@raftwall/netlink';
import {
  AF_INET,
  AF_INET6,
  CONNTRACKD_TABLE,
  DRILL_TABLE,
  NFPROTO_INET,
  OWN_TABLE,
  STEERING_FAMILIES,
  STEERING_TABLE,
} from '@raftwall/netlink/constants';
import { messageOf } from '../runtime/failure-text.ts';
import type { Logger } from '../runtime/logger.ts';

/** Removes the nftables tables of an earlier run. A crash or a saved ruleset leaves them. Steering goes on through a restart. */
export async function removeStaleTables(logger: Logger, steers: boolean): Promise<void> {
  const tables = [
    ...[OWN_TABLE, CONNTRACKD_TABLE, DRILL_TABLE].map((name) => ({ name, family: NFPROTO_INET })),
    ...[AF_INET, AF_INET6].map((family) => ({ name: DRILL_TABLE, family })),
    ...(steers ? [] : STEERING_FAMILIES).map((family) => ({ name: STEERING_TABLE, family })),
  ];
  for (const { name, family } of tables) {
    const table = `the nftables table ${name} of an earlier run`;
    try {
      if (await deleteTable(name, family)) logger.info(`Removed ${table}.`);
    } catch (error) {
      logger.warn(`Could not check for ${table}: ${messageOf(error)}`);
    }
  }
}
