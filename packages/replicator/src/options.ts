/** Which flows belong to replication (rule K1). */
export interface DomainOptions {
  /** IP protocol numbers that are replicated. */
  readonly protocols: readonly number[];
  /** Flows with an end in one of these prefixes stay local. */
  readonly ignorePrefixes: readonly string[];
  /** Flows whose original source or reply source is in one of these prefixes stay local. */
  readonly ignoreEndpoints?: readonly string[];
  /** Only flows with an end in one of these prefixes are replicated; empty: all. */
  readonly onlyPrefixes: readonly string[];
  /** Only flows in one of these conntrack zones, in either direction, are replicated; empty: all. */
  readonly zones: readonly number[];
  /** Addresses that VRRP moves: nobody's own. */
  readonly virtualAddresses: readonly string[];
  /** Where the members listen: the members' own links never belong to replication. */
  readonly peerAddresses: readonly string[];
}

/** When a flow is worth replicating (rule K4). */
export type Admit = 'replied' | 'assured' | 'all';

/** What a delete by another program on the active node means (rule K16). */
type ForeignDeletesOption = 'replicate' | 'restore';

/** A mark matches if it equals `value` in the bits of `mask`. */
export interface MarkMatch {
  readonly value: number;
  readonly mask: number;
}

/**
 * When a flow is replicated.
 * - `async`: from its first reply on, which does not wait.
 * - `sync`: its first reply is held until it is replicated.
 * - `delayed`: when it is still open `afterMs` after its first reply.
 * - `none`: never.
 */
export type ReplicationMode = 'async' | 'sync' | 'delayed' | 'none';

export interface Replication {
  readonly mode: ReplicationMode;
  /** Of the mode `delayed`. */
  readonly afterMs: number;
}

/** A flow matches if it matches one entry of each list that is not empty. */
export interface FlowMatch {
  readonly protocols: readonly number[];
  /** The server's port, before or after DNAT. */
  readonly ports: readonly { readonly first: number; readonly last: number }[];
  /** Any address of the flow, NAT addresses included. */
  readonly prefixes: readonly string[];
  readonly zones: readonly number[];
  readonly marks: readonly MarkMatch[];
}

export interface ReplicationOptions {
  readonly default: ReplicationMode;
  /** The delay of a default of `delayed`. */
  readonly afterMs: number;
  /** The first that matches wins. */
  readonly rules: readonly (Replication & { readonly match: FlowMatch })[];
  /** A held reply is released after this time, committed or not. */
  readonly syncDeadlineMs: number;
  /** The two directions of a flow may pass different firewalls. It needs an `arrivalQueue`. */
  readonly asymmetric?: boolean;
}

export const replicationDefaults: ReplicationOptions = {
  default: 'async',
  afterMs: 3_000,
  rules: [],
  syncDeadlineMs: 200,
};

export interface CaptureOptions {
  readonly admit: Admit;
  /** TCP flows are admitted in one of these states (enum tcp_conntrack); empty: in any. */
  readonly tcpStates: readonly number[];
  /** Flows are admitted with a mark that matches one of these; empty: with any. */
  readonly marks: readonly MarkMatch[];
  readonly foreignDeletes: ForeignDeletesOption;
  /** Operations that end a window early: a batch is applied in one go on every node. */
  readonly windowOperationsMax: number;
  /** A batch leaves so many milliseconds behind the one before at the earliest: a round of the log costs the same for one flow. */
  readonly windowMsMin: number;
  /** Age of the oldest operation that ends a window while other batches are in flight, in milliseconds. */
  readonly windowMsMax: number;
  /** The least time between two batches while the standbys get early copies of new flows; `copiedWindowMs` when absent. */
  readonly copiedWindowMs?: number;
  /** Batches proposed and not yet applied; beyond it capture goes on coalescing, and full windows wait in order. */
  readonly batchesInFlightMax: number;
  /** Flows with uncommitted operations; beyond it capture gives up its sequence and activates anew (rule A2). */
  readonly pendingFlowsMax: number;
  /** Flows that wait for a look-up in the kernel because their events lack attributes. */
  readonly lookupsMax: number;
  /** How long a DESTROY that a lost address may have caused is deferred (rule K6): at least three adverts of VRRP. */
  readonly destroyHoldMs: number;
  /** Such DESTROYs deferred at a time. */
  readonly deferredDestroysMax: number;
  /** Expectations of helpers that wait for their flows; beyond it new ones are left to the next comparison. */
  readonly expectationsMax: number;
}

/** A commit costs the same for one flow as for hundreds. A failover misses the closes and other changes of this time. */
export const copiedWindowMs = 100;
/** The same while the standbys get those changes directly too. With the pause between two stamps, it stays below the 2 s of a restore. */
export const rareWindowMs = 900;

export const captureDefaults: CaptureOptions = {
  admit: 'replied',
  tcpStates: [],
  marks: [],
  foreignDeletes: 'replicate',
  windowOperationsMax: 2_500,
  windowMsMin: 4,
  windowMsMax: 5,
  batchesInFlightMax: 16,
  pendingFlowsMax: 65_536,
  lookupsMax: 8_192,
  destroyHoldMs: 1_000,
  deferredDestroysMax: 262_144,
  expectationsMax: 8_192,
};

/**
 * Of the log in one turn of the loop, about one full window when compressed: the first burst meets code that is not compiled yet, and heartbeats
 * must get in between (rule V8).
 */
export const applyBytesMax = 16 * 1024;

export interface ApplierOptions {
  /** Whether this kernel is written at all; without it the node watches, and is never ready. */
  readonly writesKernel: boolean;
  /** Messages in one send to the kernel: each wakes the data thread and this one, and the thread is held for a microsecond or three a message. */
  readonly batchMessagesMax: number;
  /** Batches on their way to the kernel at a time: a loop that is busy comes back to each of them late. */
  readonly batchesInFlightMax: number;
  /** Bytes of waiting deletes; beyond it they are dropped and a reconcile is due. */
  readonly queueBytesMax: number;
  /** Added to the remaining time of every flow that is not ESTABLISHED TCP, and the least timeout of a copy that is (rule K14). */
  readonly extensionSeconds: number;
  /** Timeout of ESTABLISHED TCP flows: the kernel's own (nf_conntrack_tcp_timeout_established). */
  readonly tcpEstablishedSeconds: number;
  /** Timeout of other flows whose own is not known when their extension is ended: the kernel's own (nf_conntrack_udp_timeout_stream). */
  readonly udpStreamSeconds: number;
  /** Least time that a flow gets when its extension is ended, unless it is closing: its newest touch may have been lost. */
  readonly rearmedSecondsMin: number;
  /** Whether TCP windows that stand still are excused from the kernel's check, as those of injected flows are. */
  readonly excusesWindows: boolean;
}

export const applierDefaults: ApplierOptions = {
  writesKernel: true,
  batchMessagesMax: 250,
  batchesInFlightMax: 4,
  queueBytesMax: 80 * 1024 * 1024,
  extensionSeconds: 600,
  tcpEstablishedSeconds: 432_000,
  udpStreamSeconds: 120,
  rearmedSecondsMin: 10,
  excusesWindows: true,
};

/** How far this node fills its kernel (rule K15). */
export interface RoomOptions {
  /** Lowers the limit below nf_conntrack_max; null: that alone counts. */
  readonly entriesMax: number | null;
  /** Part of the limit up to which flows are created: over it the kernel evicts others for each. */
  readonly createShare: number;
  /** The same for ASSURED flows, which the kernel itself never evicts. */
  readonly assuredShare: number;
}

export const roomDefaults: RoomOptions = {
  entriesMax: null,
  createShare: 0.9,
  assuredShare: 0.97,
};

export interface HooksOptions {
  /** Pause between two looks at whether the kernel tracks and translates. */
  readonly intervalMs: number;
  /** A front end such as firewalld removes the rules before it loads the new ones. A MASTER waits this long for them. */
  readonly reloadMsMax: number;
  /** The same while no stateful rule is left. It is shorter, because the resets that answer packets without NAT then pass. */
  readonly flushedMsMax: number;
}

export const hooksDefaults: HooksOptions = {
  intervalMs: 1_000,
  reloadMsMax: 3_000,
  flushedMsMax: 1_500,
};

export interface ReconcilerOptions {
  /** Pause between two background rounds, in milliseconds. */
  readonly intervalMs: number;
  /** The same on the active node, which must see a timeout renewed before it has run out elsewhere. */
  readonly activeIntervalMs: number;
  /** On the active node a pause is so many times as long as the round before, between the two above: bounded CPU. */
  readonly pausePerRound: number;
  /** The least pause between two periodic dumps of the whole kernel, for each entry; `fullPauseMsPerEntry` when absent. */
  readonly fullPauseMsPerEntry?: number;
  /** Least pause behind a round that has left work to the next one; it is at least as long as that round. */
  readonly unfinishedIntervalMs: number;
  /** A node that VRRP made MASTER for so long, without an activation, ends the extensions in its kernel (rule K14). */
  readonly rearmAfterMasterMs: number;
  /** Flows not replicated yet whose end is remembered from dump to dump (rule K4); a power of two. */
  readonly deadlinesRemembered: number;
  /** How long a node must have been BACKUP and in sync before its kernel is cleaned (rule K10). */
  readonly cleanAfterBackupMs: number;
  /** Flows that one round may find to be too many before it leaves the rest to the next; their keys take 20 to 50 bytes each. */
  readonly deletesMax: number;
  /** What a round takes of one turn of the loop, in milliseconds: events and peers are served in between. */
  readonly sliceMs: number;
}

/** An entry costs about 5 µs, so these dumps take 1 % of a core. */
export const fullPauseMsPerEntry = 0.5;

export const reconcilerDefaults: ReconcilerOptions = {
  intervalMs: 30_000,
  activeIntervalMs: 10_000,
  pausePerRound: 20,
  unfinishedIntervalMs: 1_000,
  rearmAfterMasterMs: 10_000,
  deadlinesRemembered: 1 << 18,
  cleanAfterBackupMs: 10_000,
  deletesMax: 1_000_000,
  sliceMs: 2,
};

export const vrrpModes = ['follow', 'lead', 'strict'] as const;

/** Who decides where the virtual address is: VRRP, the Raft leader, or only a leader with a live quorum. */
export type VrrpMode = (typeof vrrpModes)[number];

export interface ActivityOptions {
  /** The active node asks for leadership after so much activity (rule A5), and twice as late after each refusal. */
  readonly leadershipAfterMs: number;
  /** Pause between two heartbeats of the active node. A member that waits for one asks for it. */
  readonly aliveIntervalMs: number;
  /** The leader releases the epoch of a holder that was out of contact for so long: an election timeout (rule A3). */
  readonly holderLostMs: number;
  /** How long members are waited for that prepare for a planned move of the addresses. */
  readonly prepareMs: number;
  /** How long members step back for a planned hand-over. */
  readonly handoverMs: number;
  /** In `strict` a leader may hold the address for so long after it sent heartbeats that a quorum answered (rule V8). */
  readonly leaseMs: number;
  /** In `strict` a leader that was deposed within its lease keeps its word for so long (rule V8). */
  readonly handoverGraceMs: number;
  /** A node that leaves in order waits so long for another one to take over (rule V4). */
  readonly leaveMs: number;
  /** In `strict` it waits so long for what it captured to be in the log, before leadership goes (rule V4). */
  readonly settleMs: number;
  /** How long members in contact are waited for to name their kernels (rule K9). */
  readonly rollCallMs: number;
  /** Pause before a proposal that failed is tried again. */
  readonly retryMs: number;
}

export const activityDefaults: ActivityOptions = {
  leadershipAfterMs: 3_000,
  aliveIntervalMs: 10_000,
  holderLostMs: 600,
  prepareMs: 2_000,
  handoverMs: 3_000,
  leaseMs: 240,
  handoverGraceMs: 100,
  leaveMs: 5_000,
  settleMs: 1_000,
  rollCallMs: 2_000,
  retryMs: 50,
};

export interface ReadinessOptions {
  /** Without contact to a quorum for so long a node is not ready any more (rule V2), and activates anew later (rule V5). */
  readonly quorumLostMs: number;
  /** A standby is not ready while a change of the table has been waiting for its kernel for so long (rule V2). */
  readonly lagMsMax: number;
  /** A node that is not ready for so long logs the reason. */
  readonly deadlineMs: number;
  /** Pause between two signs of life of the daemon, by which keepalived knows that it runs (rule V3). */
  readonly signOfLifeMs: number;
}

export const readinessDefaults: ReadinessOptions = {
  quorumLostMs: 3_000,
  lagMsMax: 3_000,
  deadlineMs: 15_000,
  signOfLifeMs: 500,
};

export interface ChecksOptions {
  /** Pause between two digests of the active node's table (rule T6). */
  readonly digestIntervalMs: number;
  /** How long a verification waits for members that do not answer. */
  readonly answerMs: number;
  /** The same of a survey, whose answers take a member far less time. */
  readonly surveyMs: number;
  /** Differences that a verification finds are looked at once more after so long. */
  readonly settleMs: number;
  /** Differences that one member's answer names; all are counted. At most 4,000. */
  readonly differencesMax: number;
  /** Flows of differing key ranges that are compared one by one; ranges beyond are only counted. */
  readonly listedFlowsMax: number;
}

export const checksDefaults: ChecksOptions = {
  digestIntervalMs: 10_000,
  answerMs: 60_000,
  surveyMs: 15_000,
  settleMs: 1_500,
  differencesMax: 1_000,
  listedFlowsMax: 20_000,
};

/** What moves as one between nodes (rule A6). */
export interface GroupOptions {
  readonly name: string;
  /** Which flows belong to it; null for the only group, which has all. */
  readonly select: GroupSelector | null;
  /** Addresses that move with it; without them the loss of any address is its own (rule K6). */
  readonly virtualAddresses: readonly string[];
}

/** A flow is selected that is in one of these zones and has one of these prefixes in either tuple; an empty list selects every one. */
interface GroupSelector {
  readonly zones: readonly number[];
  readonly prefixes: readonly string[];
}

/** What every node is told; sections have their defaults beside their types. */
export interface NodeOptions {
  readonly cluster: string;
  readonly node: string;
  readonly version: string;
  /** At least one; the same on all members (rule A6). */
  readonly groups: readonly GroupOptions[];
  readonly checks: ChecksOptions;
  readonly activity: ActivityOptions;
}

/** What a firewall's node is told. */
export interface ReplicatorOptions extends NodeOptions {
  readonly kernelIncarnation: string;
  /** How VRRP moves an address; null without it: activity follows leadership. */
  readonly vrrpMode: VrrpMode | null;
  readonly domain: DomainOptions;
  readonly capture: CaptureOptions;
  /** `replicationDefaults` when absent. The mode `sync` needs a `replyQueue`. */
  readonly replication?: ReplicationOptions;
  /** `restoreWithinSecondsDefault` when absent, and 0 for never. A restore needs a `disk`. */
  readonly restoreWithinSeconds?: number;
  /** `move` when absent. The checks need `openNetwork`. */
  readonly pathChecks?: 'move' | 'report' | 'off';
  readonly applier: ApplierOptions;
  readonly room: RoomOptions;
  readonly hooks: HooksOptions;
  readonly reconciler: ReconcilerOptions;
  readonly readiness: ReadinessOptions;
}
