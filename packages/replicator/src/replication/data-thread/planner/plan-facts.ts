import type { FlowFields } from '@raftwall/flow-table';
import type { EntryTimeouts } from '../../kernel/entry-timeouts.ts';
import type { GroupSettings } from '../messages/channel.ts';
import type { Pending } from '../records/pending.ts';

/** Why a flow is brought before the planner. Each names a situation, and none a command. */
export const Reason = {
  /** A pending record has changed. */
  pending: 0,
  /** A row has changed. With `missing` no entry is expected in the kernel, and with `changed` one is. */
  missing: 1,
  changed: 2,
  /** A dump has shown that the row's entry needs attention. */
  dumped: 3,
  /** The row's packets have passed another firewall until now, or may have. So this kernel's timeout is wrong. */
  movedHere: 4,
  /** The row's stream is about to expire here, and a standby may have yet to report its last packet. */
  expiring: 5,
  /** The row's packets pass another firewall from now on. So this kernel's TCP windows go stale. */
  movedAway: 6,
  /** The log has deleted the row: after a close, after an expiry on the active node, or for an operator. */
  closed: 7,
  expired: 8,
  revoked: 9,
  /** A dump has shown this entry, and it has no row. */
  extra: 10,
  /** Orders for this kernel alone, in any role. A copy has the flow's own timeout. */
  delete: 11,
  mark: 12,
  copy: 13,
} as const;

/** What the data thread knows about a key, apart from the table. */
export interface Known {
  readonly record: Readonly<Pending> | undefined;
  /** The flow of `record`. */
  readonly recordFlow: FlowFields;
  /** `isNew`: packets have made an entry that is not replicated yet. `isRecent`: they did so within the last second. */
  readonly isNew: boolean;
  readonly isRecent: boolean;
}

/** What the table shows around a row. Two rows have one reply tuple while the older one's delete is on its way. */
export const RowNote = { olderRival: 1, newerRival: 2, ownedElsewhere: 4 } as const;

export interface Wanted extends Known {
  readonly reason: number;
  readonly flow: FlowFields;
  /** `RowNote` bits. */
  readonly notes: number;
  /** From the generation: how long ago the connection began, and whether here. Infinite and false if it is not known. */
  readonly ageMs: number;
  readonly isOwn: boolean;
  /** Packets have closed its tuple on this MASTER after the connection began. */
  readonly hasClosedHere?: boolean;
}

/** The result of a look-up: the entry with the flow's key, and another flow's entry that has one of its tuples. */
export interface Found {
  readonly same: FlowFields | null;
  readonly other: FlowFields | null;
  readonly otherKey: Known;
  /** The last write raced with a packet, so `same` may have a state that no packet gave it. */
  readonly hasRaced: boolean;
}

export interface Role extends Omit<GroupSettings, 'active' | 'isMaster' | 'isTableFull'> {
  /** Unless they are complete, packets may have made entries that the data thread does not know. A start counts as a loss. */
  readonly events: 'complete' | 'losing' | 'lost';
  readonly isSteered: boolean;
  /** For how long this daemon has had the present tenure. */
  readonly tenureMs?: number;
  readonly uptimeMs: number;
  readonly timeouts: EntryTimeouts;
  /** Whether the flow passes the replication filter, and whether it has come far enough to be replicated. */
  isReplicated(flow: FlowFields): boolean;
  isAdmitted(flow: FlowFields): boolean;
}
