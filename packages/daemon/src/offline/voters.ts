import type { DaemonConfig } from '../config/options.ts';
import { OfflineError } from './errors.ts';

/** Ids of members and where the others reach them. */
export type Voters = Readonly<Record<string, string>>;

/** All members that the configuration names. */
export function allVoters({ cluster }: DaemonConfig): Voters {
  return Object.fromEntries(cluster.members.map(({ id, address }) => [id, address.text]));
}

/** @throws {OfflineError} If the configuration does not say where this node is reached. */
export function onlyThis(config: DaemonConfig): Voters {
  const { id } = config.node;
  const address = allVoters(config)[id];
  if (address !== undefined) return { [id]: address };
  throw new OfflineError(
    `${id} has no address: cluster.members does not list it. Add it there with its peer address`,
  );
}
