import {
  bucketCount,
  noOwner,
  type SteeringMap,
  type SteeringMember,
} from '../../cluster/log/steering-map.ts';
import { successorOf, withShare } from './buckets.ts';
import { homeBucket } from './ties.ts';

/** How well a firewall can carry buckets. The numbers are in frames. */
export const Standing = {
  /** It cannot forward. */
  faulty: 0,
  /** Its kernel may have no flows. */
  empty: 1,
  /** Its kernel has the flows of its own buckets. Its daemon is dead, or has not been ready yet. */
  owner: 2,
  /** It had all flows, and is drained or cut off from the members. */
  spare: 3,
  /** It has been ready, and gets the new flows. */
  eligible: 4,
} as const;

/** This firewall, or one whose kernel answers. */
export interface Candidate {
  readonly slot: number;
  readonly standing: number;
  /** It is eligible, and ready right now. */
  readonly isReady: boolean;
  readonly hasVips: boolean;
}

/** One node's knowledge of the firewalls. */
export interface View {
  readonly self: Candidate;
  readonly peers: readonly Candidate[];
  readonly isLeaving: boolean;
  /** The paths to all owners have worked for a while, and the rules of all peers have this firewall. */
  readonly isReachable: boolean;
  /** The firewalls that are connected as members; `noOwner` for one that does not steer. */
  readonly connected: readonly number[];
}

/** The owners that the kernel uses. The buckets of a failed firewall move at once, to where the log will put them. */
export function effectiveOwners(
  owners: readonly number[],
  { self, peers }: View,
): readonly number[] {
  const all = [self, ...peers];
  const best = Math.max(...all.map(({ standing }) => standing));
  const successors = slotsOf(all, (it) => it.standing === best);
  const keepers = slotsOf(all, (it) => it.standing >= Math.min(best, Standing.owner));
  return owners.map((slot, bucket) =>
    keepers.includes(slot) ? slot : successorOf(bucket, successors),
  );
}

/** The owners that this node proposes next. */
export function wantedOwners(owners: readonly number[], view: View): readonly number[] {
  const { self, peers } = view;
  const ready = slotsOf(peers, (it) => it.isReady);
  if (owners.length === 0) return firstOwners(view, ready);
  if (view.isLeaving || self.standing === Standing.faulty) {
    if (ready.length === 0) return owners;
    return owners.map((slot, bucket) => (slot === self.slot ? successorOf(bucket, ready) : slot));
  }
  if (self.standing !== Standing.eligible) return owners;
  const effective = effectiveOwners(owners, view);
  const failed = owners.filter((slot, bucket) => slot !== effective[bucket]);
  // Two firewalls that cannot reach each other must not take each other's buckets in turns.
  const isContradicted = failed.some((slot) => slot !== noOwner && view.connected.includes(slot));
  if (failed.length > 0) return isContradicted && !owners.includes(self.slot) ? owners : effective;
  if (!self.isReady || !view.isReachable) return owners;
  // Only a ready firewall is known to have shared its flows.
  const givers = ready.filter((slot) => owners.includes(slot));
  return withHomeAtVips(withShare(owners, self.slot, givers), view);
}

/** Packets from inside to a VIP go to the home firewall, so the MASTER trades one of its buckets for the home bucket. */
function withHomeAtVips(owners: readonly number[], { self, peers }: View): readonly number[] {
  const home = peers.find(({ slot }) => slot === owners[homeBucket]);
  const own = owners.indexOf(self.slot);
  if (!self.hasVips || own < 0 || !home?.isReady || home.hasVips) return owners;
  return owners.with(own, home.slot).with(homeBucket, self.slot);
}

/** A firewall that has booted or has other interfaces loses its buckets. */
export function withMember(
  map: SteeringMap,
  own: Pick<SteeringMember, 'id' | 'macs' | 'boot'>,
): SteeringMap {
  const known = map.members.find(({ id }) => id === own.id);
  const hasSameMacs = known?.macs.join() === own.macs.join();
  if (hasSameMacs && known.boot === own.boot) return map;
  const rest = withoutMembers(map, (id) => id === own.id);
  let slot = known?.slot ?? 0;
  while (rest.members.some((it) => it.slot === slot)) slot += 1;
  const member = { ...own, slot, since: hasSameMacs ? known.since : map.revision + 1 };
  return { ...rest, members: [...rest.members, member].sort((a, b) => a.slot - b.slot) };
}

export function withoutMembers(map: SteeringMap, isGone: (id: string) => boolean): SteeringMap {
  const members = map.members.filter(({ id }) => !isGone(id));
  if (members.length === map.members.length) return map;
  const owners = map.owners.map((slot) =>
    members.some((it) => it.slot === slot) ? slot : noOwner,
  );
  return { ...map, members, owners: members.length === 0 ? [] : owners };
}

/** If only some firewalls steered, they would split flows whose paths are symmetric. */
function firstOwners(
  { self, peers, connected }: View,
  ready: readonly number[],
): readonly number[] {
  if (!self.isReady || !connected.every((slot) => ready.includes(slot))) return [];
  const masters = slotsOf([self, ...peers], (it) => it.isReady && it.hasVips);
  const slots = [...new Set([...masters, ...[self.slot, ...ready].sort((a, b) => a - b)])];
  return Array.from({ length: bucketCount }, (_, bucket) => slots[bucket % slots.length]!);
}

function slotsOf(all: readonly Candidate[], test: (it: Candidate) => boolean): readonly number[] {
  return all.filter(test).map(({ slot }) => slot);
}
