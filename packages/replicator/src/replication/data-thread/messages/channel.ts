/**
 * The messages between the main thread and the data thread.
 *
 * Terms: a row is a committed flow in the replicated table. A pending record is a connection of which this node knows more than the log
 * does. A generation is a number that orders the connections of one tuple. A `records` field is a packed list of flows, each with two
 * numbers, a tag and a value (`RecordWriter`).
 */
import type { ReplicatorOptions } from '../../../base/options.ts';
import {
  type FlowTimeouts,
  type InjectionMode,
  KernelEventKind,
  type LookupBy,
} from '../../../base/ports.ts';
import type { AddressRoles } from '../../../cluster/members/address-roles.ts';

/** The main thread's end of an ordered channel to its `DataLoop`. Every message must be fit for a structured clone. */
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
  /** This firewall has been MASTER since its last resync as a standby, so its kernel may have flows that the log never had. */
  readonly wasMaster?: boolean;
  /**
   * The tenure (see `hasTenure`) began before this daemon started, and still lasts. So if the kernel lacks a flow that began here before
   * the daemon's start, that flow has closed.
   */
  readonly hasResumed?: boolean;
  /**
   * This MASTER is in a tenure: the time from when its kernel was filled from the table until the traffic leaves it (`Tenure`). No other
   * firewall forwards the group's packets, so a connection that began here in that time, and that the kernel lacks, has ended.
   */
  readonly hasTenure?: boolean;
  /** This firewall is MASTER, and no standby forwards the group's packets. */
  readonly isOnlyForwarder?: boolean;
  /** This node is still the active node, but the VIPs have left it, and the packets with them. */
  readonly hasLostTraffic?: boolean;
  /** How many losses of kernel events the finished resyncs have repaired. If this equals `NodeFeed.losses`, no loss is left unrepaired. */
  readonly resyncedLosses?: number;
  readonly isTableFull: boolean;
}

/** All that the data thread knows of the cluster. */
export interface DataSettings {
  /**
   * This node's position among the firewalls (`memberNumberOf`). It goes into the low bits of each generation, the number that this node
   * gives to a new connection, and so shows where the connection began.
   */
  readonly number: number;
  /** How many members are firewalls, and not witnesses. */
  readonly firewalls: number;
  /** Steering is on: all packets of a flow pass one firewall, its owner, which may be a standby. */
  readonly isSteered: boolean;
  /** `peers`: the other firewalls that are connected. `standbys`: the other firewalls that can take the traffic over. */
  readonly peers: readonly string[];
  readonly standbys: readonly string[];
  readonly hasQuorum: boolean;
  /** Whether this kernel has every committed flow that has not ended. */
  readonly isInSync: boolean;
  /** Whether some connected standby cannot be sent records directly, and so gets new flows only from the log. */
  readonly needsLog: boolean;
  /** The active node commits about once a second, and sends closes and mark changes directly to the standbys. */
  readonly commitsRarely?: boolean;
  readonly timeouts: FlowTimeouts;
  readonly groups: readonly GroupSettings[];
}

/** In a `write`, a flow's tag is its `Reason` plus `noteFactor` times its `RowNote` bits. Its value is the generation. */
export const noteFactor = 16;

/** The main thread's requests. The data thread answers each by a `done` with the same id. */
export type DataRequest =
  | { readonly kind: 'start'; readonly options: ReplicatorOptions; readonly index: number }
  | { readonly kind: 'write'; readonly records: Uint8Array; readonly outageSeconds?: number | null }
  /** Expectations, with the tag `DataEvent.expected` or `unexpected`. */
  | { readonly kind: 'expect'; readonly records: Uint8Array }
  | { readonly kind: 'lookup'; readonly by: LookupBy; readonly records: Uint8Array }
  /** The keys of flows in the replication mode `delayed` whose delay is over. */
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

/**
 * A change of the revoked keys, which are those of flows that an operator or a program has deleted on this MASTER. It has the key as text,
 * whether the key is revoked from now on, and the applied log index at the delete. Release 0.5.0 has stored no index.
 */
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
  /** The main thread has handled `eventsPerReceipt` more `events` messages. */
  | { readonly kind: 'receipt' }
  | { readonly kind: 'hurry' }
  | { readonly kind: 'stop' };

/**
 * The kinds of event in an `events` message. A flow's tag is one of these, plus `portIdFactor` times the netlink port id of the program
 * that caused the event. Unless a kind says otherwise, the value is the generation if the event starts a connection in the log, `withheld`
 * if the log must ignore the event, and otherwise 0.
 */
export const DataEvent = {
  ...KernelEventKind,
  /** A look-up has found a new flow, or the attributes that its events lacked. */
  found: 4,
  /** The flow's reply is held for the mode `sync`. */
  held: 5,
  /** The active node's kernel has been written from a pending record, so the flow can be logged. */
  written: 6,
  /** The entry was deleted, because another flow has one of its tuples. */
  displaced: 7,
  /**
   * The flow's pending record will not be committed, so the kernel entry has to follow the key's row again. If the entry has lost a
   * conflict with another flow, the value is the `WriteResult`, negated if no packets have used the entry here.
   */
  dropped: 8,
  /** The entry has changes that the log lacks, so a running resync must not undo them. */
  ahead: 9,
  /** A reply in the mode `sync` has passed before its flow was replicated. The value is a position in `releaseReasons`. */
  unprotected: 10,
  /** The connection is over and gets no row, but this kernel may still have an open entry of it. The value is its generation. */
  ended: 11,
  expected: 12,
  unexpected: 13,
} as const;
export const portIdFactor = 16;
export const eventsPerReceipt = 32;
/**
 * The value of an event that must not go into the log, because another event has the same change, or because it is of an earlier
 * connection.
 */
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
  /** The name of the attribute, once for each refusal. */
  attributesRefused: string[] = [];
  /** These two are added to the counters `relayConflicts` and `kernelFailures`. */
  clashes = 0;
  failedSends = 0;
  /** Added to the counter `events.update`: the events of new connections that were merged in `YoungConnections`, and not passed on singly. */
  mergedEvents = 0;
}

export interface DataEvents {
  readonly kind: 'events';
  readonly records: Uint8Array;
  readonly counts: DataCounts;
  /** A held packet or a standby waits for the commit of these events. */
  readonly isUrgent: boolean;
  /** The next routine events come only after `rareGatherMs`. */
  readonly isRelaxed: boolean;
  /** Whether packets have changed a flow here that another node has yet to commit. */
  readonly hasUnreported: boolean;
}

/**
 * The result of a request. A `write` has a `WriteResult` or a negative errno for each flow, and an `expect` an errno for each expectation.
 * A `lookup` has the entries, with their keys' positions as tags, and the value 1 if they have changes that the log lacks.
 */
export type DataResult = Int32Array | Uint8Array | null;

export type FromDataThread =
  | DataEvents
  | { readonly kind: 'overrun'; readonly times: number }
  | { readonly kind: 'done'; readonly id: number; readonly result: DataResult | Error }
  /** A message for a firewall to which the data thread has no link. `id` is that of a request, or 0. */
  | { readonly kind: 'send'; readonly to: string; readonly bytes: Uint8Array; readonly id: number }
  | { readonly kind: 'linked'; readonly to: string }
  | { readonly kind: 'broken-invariant'; readonly error: Error };
