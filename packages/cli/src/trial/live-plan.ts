import type { NodeStatus, TrialMember } from '@raftwall/admin-api/client';
import type { PriorityBand } from '@raftwall/daemon/setup';
import { CommandError } from '../errors.ts';
import { placeFirst, placeJoiner } from '../setup/placement.ts';
import { type Plan, planFirewall, readKeepalived } from '../setup/plan.ts';
import { placeAgain } from '../setup/realignment.ts';
import type { Member } from './member.ts';

/**
 * The changes of keepalived and conntrackd with which this firewall goes live. The first firewall chooses the priorities as `init` does, and
 * the others follow as with `join`. That waits until now, because roles and files may change during a long trial.
 */
export function planLive(
  { config, machine }: Member,
  { members }: NodeStatus,
  facts: readonly TrialMember[],
): Promise<Plan> {
  const source = readKeepalived(machine, config.node.id);
  if (config.vrrp !== null && source === null)
    throw new CommandError(
      `${machine.keepalivedFile} is missing or has no VIP`,
      'Name the file with --keepalived.',
    );
  const theirs = bandsOfOthers(config.node.id, members, facts);
  const own = JSON.parse(
    facts.find(({ id }) => id === config.node.id)?.priorities ?? '[]',
  ) as readonly PriorityBand[];
  const placeNew = theirs.length === 0 ? placeFirst : placeJoiner;
  const isEdited = source?.conf.trackFiles.some(
    ({ file }) => file === config.vrrp?.groups[0]?.trackFile,
  );
  const tuning =
    isEdited && own.length > 0
      ? { bands: own, place: placeAgain }
      : { bands: theirs, place: placeNew };
  return planFirewall(
    { ...config, kernel: { ...config.kernel, apply: true } },
    tuning,
    machine,
    true,
  );
}

/** The priorities that the other live firewalls have stored; empty if none has any yet. */
export function bandsOfOthers(
  ownId: string,
  members: NodeStatus['members'],
  facts: readonly TrialMember[],
): readonly PriorityBand[] {
  const isLive = ({ id }: TrialMember): boolean =>
    id !== ownId && !members.find((it) => it.id === id)?.trial;
  const stored = facts
    .filter(isLive)
    .map(({ priorities }) => JSON.parse(priorities) as readonly PriorityBand[]);
  // The firewall that went live last knows all before it.
  const [theirs = []] = stored.toSorted(
    (a, b) => (b[0]?.ranks?.length ?? 0) - (a[0]?.ranks?.length ?? 0),
  );
  return theirs;
}
