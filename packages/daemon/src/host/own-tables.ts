import { deleteTable } from '@raftwall/netlink';
import {
  CONNTRACKD_TABLE,
  DRILL_TABLE,
  NFPROTO_INET,
  OWN_TABLE,
  STEERING_FAMILIES,
  STEERING_TABLE,
} from '@raftwall/netlink/constants';
import { removeCountingTable } from '../kernel/counting-table.ts';
import { messageOf } from '../runtime/failure-text.ts';
import type { Logger } from '../runtime/logger.ts';

const countingFamilies = ['inet', 'ip', 'ip6'] as const;

/** Removes the nftables tables of an earlier run. A crash or a saved ruleset leaves them. Steering goes on through a restart. */
export async function removeStaleTables(logger: Logger, steers: boolean): Promise<void> {
  const deletion = (name: string, family: number) => ({
    name,
    remove: () => deleteTable(name, family),
  });
  const tables = [
    ...[OWN_TABLE, CONNTRACKD_TABLE].map((name) => deletion(name, NFPROTO_INET)),
    ...countingFamilies.map((it) => ({ name: DRILL_TABLE, remove: () => removeCountingTable(it) })),
    ...(steers ? [] : STEERING_FAMILIES).map((family) => deletion(STEERING_TABLE, family)),
  ];
  for (const { name, remove } of tables) {
    const table = `the nftables table ${name} of an earlier run`;
    try {
      if (await remove()) logger.info(`Removed ${table}.`);
    } catch (error) {
      logger.warn(`Could not check for ${table}: ${messageOf(error)}`);
    }
  }
}
