import type { FlowFields } from '@raftwall/flow-table';
import type { EntryTimeouts } from '../../kernel/entry-timeouts.ts';
import type { GroupSettings } from '../messages/channel.ts';
import type { Pending } from '../records/pending.ts';

/**
 * Why a flow is submitted to the planner. A reason names a situation, and the planner chooses the command. A row is a committed flow in the
 * replicated table. A pending record is a connection of which this node knows more than the log does.
 */
export const Reason = {
  /** A pending record has changed. */
  pending: 0,
  /** A row has changed. With `missing` no entry is expected in the kernel, and with `changed` one is. */
  missing: 1,
  changed: 2,
  /** A resync's dump has shown that the row's entry may have to be updated, replaced or reported. */
  dumped: 3,
  /**
   * The row's packets have passed another firewall until now, or may have. They have not renewed this kernel's entry, so its timeout has to
   * be set again.
   */
  movedHere: 4,
  /**
   * The row's UDP stream is about to expire on this active node, and a standby may have forwarded a later packet without reporting it yet.
   */
  expiring: 5,
  /** The row's packets pass another firewall from now on. So this kernel's TCP windows go stale. */
  movedAway: 6,
  /** The log has deleted the row: after a close, after an expiry on the active node, or for an operator. */
  closed: 7,
  expired: 8,
  revoked: 9,
  /** A resync's dump has found an entry that has no row. */
  extra: 10,
  /**
   * Explicit orders for this kernel alone, which are carried out in any role. `copy` creates an entry with exactly the flow's timeout,
   * without the extra time that a standby's entries get.
   */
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
  /**
   * How long ago the connection began, and whether on this firewall. Both are read from its generation, a timestamp that includes the
   * member's number (`GenerationClock`). If the generation is unknown, they are Infinity and false.
   */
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
  /**
   * For how long this daemon has known of the present tenure; 0 outside one. A tenure is the time in which this MASTER has a filled kernel
   * and alone forwards the group's packets (`GroupSettings.hasTenure`).
   */
  readonly tenureMs?: number;
  readonly uptimeMs: number;
  readonly timeouts: EntryTimeouts;
  /** `isReplicated`: the flow passes the replication filter. `isAdmitted`: it is far enough on to be replicated, by default after a reply. */
  isReplicated(flow: FlowFields): boolean;
  isAdmitted(flow: FlowFields): boolean;
}
