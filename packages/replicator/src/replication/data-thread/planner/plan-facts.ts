import type { FlowFields } from '@raftwall/flow-table';
import type { EntryTimeouts } from '../../kernel/entry-timeouts.ts';
import type { GroupSettings } from '../messages/channel.ts';
import type { Pending } from '../records/pending.ts';

/** Why a flow is submitted to the planner. A reason names a situation, and the planner chooses the command. */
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
  /** The row's UDP stream is about to expire on this active node, and a standby may have yet to report its last packet. */
  expiring: 5,
  /** The row's packets pass another firewall from now on. So this kernel's TCP windows go stale. */
  movedAway: 6,
  /** The log has deleted the row: after a close, after an expiry on the active node, or for an operator. */
  closed: 7,
  expired: 8,
  revoked: 9,
  /** A dump has shown this entry, and it has no row. */
  extra: 10,
  /** Explicit orders for this kernel alone, which are carried out in any role. `copy` creates the entry without an extended timeout. */
  delete: 11,
  mark: 12,
  copy: 13,
} as const;

/** What the data thread knows about a key, apart from the table. */
export interface Known {
  readonly record: Readonly<Pending> | undefined;
  /** The flow of `record`. */
  readonly recordFlow: FlowFields;
  /** `isNew`: packets have made an entry with this key that is not replicated yet. `isRecent`: they did so within the last second. */
  readonly isNew: boolean;
  readonly isRecent: boolean;
}

/**
 * Facts about a row that only the main thread knows. `olderRival`, `newerRival`: an older or a newer row has the same reply tuple, which
 * happens until the older row's delete is committed. `ownedElsewhere`: steering gives the flow to another firewall.
 */
export const RowNote = { olderRival: 1, newerRival: 2, ownedElsewhere: 4 } as const;

export interface Wanted extends Known {
  readonly reason: number;
  readonly flow: FlowFields;
  /** `RowNote` bits. */
  readonly notes: number;
  /** Both come from the generation: how long ago the connection began, and whether on this firewall. Infinity and false without one. */
  readonly ageMs: number;
  readonly isOwn: boolean;
  /** Since this connection began, packets have closed a TCP connection with its key on this MASTER. */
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
  /**
   * Whether events were lost since the last resync (`lost`), or are being lost now (`losing`). In both cases packets may have made entries
   * that the data thread does not know. The daemon's start counts as a loss.
   */
  readonly events: 'complete' | 'losing' | 'lost';
  readonly isSteered: boolean;
  /** For how long this daemon has known of the present tenure (`GroupSettings.hasTenure`); 0 outside a tenure. */
  readonly tenureMs?: number;
  readonly uptimeMs: number;
  readonly timeouts: EntryTimeouts;
  /** Whether the flow passes the replication filter, and whether it has come far enough to be replicated. */
  isReplicated(flow: FlowFields): boolean;
  isAdmitted(flow: FlowFields): boolean;
}
