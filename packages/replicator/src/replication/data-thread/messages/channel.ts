import type { ReplicatorOptions } from '../../../base/options.ts';
import {
  type FlowTimeouts,
  type InjectionMode,
  KernelEventKind,
  type LookupBy,
} from '../../../base/ports.ts';
import type { AddressRoles } from '../../../cluster/members/address-roles.ts';

/** The node's end of an ordered channel to its `DataLoop`. Messages survive a structured clone. */
export interface DataChannel {
  post(message: ToDataThread): void;
  listen(listener: (message: FromDataThread) => void): void;
}

export interface GroupSettings {
  readonly mode: InjectionMode;
  readonly epoch: number;
  /** The node that writes the group's flows to the log. */
  readonly active: string | null;
  readonly isMaster: boolean;
  /** Whether packets pass this standby. */
  readonly forwards: boolean;
  /** It has been MASTER since its last resync as a standby, so it may have flows that the log never had. */
  readonly wasMaster?: boolean;
  /** This kernel has been authoritative since before the daemon started, so the flows of that time that it lacks have closed. */
  readonly hasResumed?: boolean;
  /** This kernel is authoritative in a tenure, so those of its own connections since then that it lacks have ended. */
  readonly hasTenure?: boolean;
  /** It is MASTER, and no standby forwards the group's packets. */
  readonly isOnlyForwarder?: boolean;
  /** It is still the active node, but the VIPs have left, and the packets with them. */
  readonly hasLostTraffic?: boolean;
  /** How many losses of events a resync has made up for. */
  readonly resyncedLosses?: number;
  readonly isTableFull: boolean;
}

/** All that the data thread knows of the cluster. */
export interface DataSettings {
  /** This node's place among the members. */
  readonly number: number;
  /** How many members have a kernel. */
  readonly firewalls: number;
  /** All packets of a flow pass one firewall, which may be a standby. */
  readonly isSteered: boolean;
  /** The other firewalls that are connected, and those that can take the traffic over. */
  readonly peers: readonly string[];
  readonly standbys: readonly string[];
  readonly hasQuorum: boolean;
  /** Whether this kernel has every flow of the table that still lives. */
  readonly isInSync: boolean;
  /** Whether a standby gets its flows from the log alone. */
  readonly needsLog: boolean;
  /** The active node commits about once a second, and sends closes and marks directly. */
  readonly commitsRarely?: boolean;
  readonly timeouts: FlowTimeouts;
  readonly groups: readonly GroupSettings[];
}

/** A record's tag in a `write` is its `Reason`, plus this times its `RowNote` bits. Its value is the generation. */
export const noteFactor = 16;

/** These are answered by a `done` with their id. */
export type DataRequest =
  | { readonly kind: 'start'; readonly options: ReplicatorOptions; readonly index: number }
  | { readonly kind: 'write'; readonly records: Uint8Array; readonly outageSeconds?: number | null }
  /** Expectations, with the tag `DataEvent.expected` or `unexpected`. */
  | { readonly kind: 'expect'; readonly records: Uint8Array }
  | { readonly kind: 'lookup'; readonly by: LookupBy; readonly records: Uint8Array }
  /** The keys of flows in mode `delayed` that are due. */
  | { readonly kind: 'open'; readonly records: Uint8Array }
  | { readonly kind: 'catch-up' };

export interface Commit {
  readonly kind: 'commit';
  readonly index: number;
  readonly operations?: Uint8Array;
  /** Absent in a batch that a release before 0.3.0 has stored. */
  readonly generations?: Uint8Array | undefined;
  readonly revoked?: Uint8Array | undefined;
  readonly closed?: Uint8Array | undefined;
}

/** A flow's key as text, whether it is revoked from now on, and the applied index at the delete. Release 0.5.0 has stored no index. */
export type KeyChange = readonly [key: string, isRevoked: boolean, index?: number];

export type ToDataThread =
  | (DataRequest & { readonly id: number })
  | Commit
  | { readonly kind: 'watch'; readonly isOn: boolean }
  | { readonly kind: 'revoked'; readonly changes: readonly KeyChange[] }
  | { readonly kind: 'restored'; readonly index: number }
  | { readonly kind: 'settings'; readonly settings: DataSettings }
  | { readonly kind: 'addresses'; readonly group: number; readonly roles: AddressRoles }
  | { readonly kind: 'options'; readonly options: ReplicatorOptions }
  | { readonly kind: 'peer'; readonly bytes: Uint8Array }
  | { readonly kind: 'undelivered'; readonly to: string; readonly id: number }
  /** The node has handled `eventsPerReceipt` more messages with events. */
  | { readonly kind: 'receipt' }
  | { readonly kind: 'hurry' }
  | { readonly kind: 'stop' };

/**
 * A record's tag in `events` is one of these, plus `portIdFactor` times the port id of the program that caused it. Its value is the
 * generation if it opens a connection for the log, and otherwise 0.
 */
export const DataEvent = {
  ...KernelEventKind,
  /** A look-up has completed a new flow. */
  found: 4,
  /** The flow's reply is held for the mode `sync`. */
  held: 5,
  /** The active node's kernel has taken a pending record. */
  written: 6,
  /** The entry was deleted, because another flow has one of its tuples. */
  displaced: 7,
  /** The flow's pending record will not be committed, so its row counts again. If its entry has lost a conflict, the value is the `WriteResult`; negative for a copy. */
  dropped: 8,
  /** The entry is ahead of the log. */
  ahead: 9,
  /** The value is a position in `releaseReasons`. */
  unprotected: 10,
  /** The log lists the connection as closed, and no record has closed its entry. The value is its generation. */
  ended: 11,
  expected: 12,
  unexpected: 13,
} as const;
export const portIdFactor = 16;
export const eventsPerReceipt = 32;
/** The value of an event that is not for the log. Another event will cover it. */
export const withheld = -1;
export const releaseReasons = ['deadline', 'no-quorum', 'not-active', 'table-full'] as const;

/** Increments of the `ReplicatorCounters` with these names. */
export class DataCounts {
  malformedMessages = 0;
  lookups = 0;
  earlyCopies = 0;
  earlyCopiesSkipped = 0;
  relayed = 0;
  relayDropped = 0;
  asymmetricFetched = 0;
  asymmetricLate = 0;
  syncProtected = 0;
  kernelCreates = 0;
  kernelUpdates = 0;
  kernelDeletes = 0;
  rearmed = 0;
  windowsExcused = 0;
  /** A name for each. */
  attributesRefused: string[] = [];
  /** Of `relayConflicts` and `kernelFailures`. */
  clashes = 0;
  failedSends = 0;
  /** Of `events.update`: those that the record of a young connection has taken. */
  mergedEvents = 0;
}

export interface DataEvents {
  readonly kind: 'events';
  readonly records: Uint8Array;
  readonly counts: DataCounts;
  /** A packet waits for the commit. */
  readonly isUrgent: boolean;
  /** The next routine events come only after `rareGatherMs`. */
  readonly isRelaxed: boolean;
  /** Whether packets have changed a flow here that another node has yet to commit. */
  readonly hasUnreported: boolean;
}

/** For each flow of a `write`, a `WriteResult` or a negative errno. Errnos for an `expect`. For a `lookup`, entries with their positions as tags, and the value 1 if they are ahead of the log. */
export type DataResult = Int32Array | Uint8Array | null;

export type FromDataThread =
  | DataEvents
  | { readonly kind: 'overrun'; readonly times: number }
  | { readonly kind: 'done'; readonly id: number; readonly result: DataResult | Error }
  /** A message for a firewall to which the data thread has no link. `id` is that of a request, or 0. */
  | { readonly kind: 'send'; readonly to: string; readonly bytes: Uint8Array; readonly id: number }
  | { readonly kind: 'linked'; readonly to: string }
  | { readonly kind: 'broken-invariant'; readonly error: Error };
