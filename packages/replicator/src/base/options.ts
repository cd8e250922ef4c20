/** The replication filter, which decides which flows are replicated. */
export interface DomainOptions {
  /** IP protocol numbers that are replicated. */
  readonly protocols: readonly number[];
  /** A flow is not replicated if any of its addresses, before or after NAT, is in one of these prefixes. */
  readonly ignorePrefixes: readonly string[];
  /** A flow is not replicated if its client or its server is in one of these prefixes. NAT addresses do not count. */
  readonly ignoreEndpoints?: readonly string[];
  /** Only flows that have an address in one of these prefixes are replicated. Empty means all. */
  readonly onlyPrefixes: readonly string[];
  /** Only flows in one of these conntrack zones, in either direction, are replicated; empty: all. */
  readonly zones: readonly number[];
  /** The virtual IPs. They never count as one firewall's own address, so flows with NAT to them are replicated. */
  readonly virtualAddresses: readonly string[];
  /** The members' listen addresses. Flows that start or end there, such as Raft's own, are never replicated. */
  readonly peerAddresses: readonly string[];
}

/** When a flow's replication starts: at its first reply, when it is ASSURED, or at its first packet. */
export type Admit = 'replied' | 'assured' | 'all';

/** When another program deletes a flow on the active node: delete it everywhere, or put it back into the kernel. */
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
  /** The delay, if the mode is `delayed`. */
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
  /** The delay, if the default mode is `delayed`. */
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
  /**
   * Capture gathers changes for a short time, the window, and proposes them to Raft as one batch. A window ends early at this
   * many changes, because applying a batch blocks the event loop of every node.
   */
  readonly windowOperationsMax: number;
  /** The least time between two batches while none is in flight. A commit costs the same for one flow as for many. */
  readonly windowMsMin: number;
  /** While other batches are in flight, a window ends when its oldest change has this age. */
  readonly windowMsMax: number;
  /**
   * The least time between two batches while the standbys get new flows directly, ahead of the log. It replaces both
   * `copiedWindowMs` and `rareWindowMs` below.
   */
  readonly copiedWindowMs?: number;
  /** Limits the batches that are proposed but not yet applied. At the limit, changes keep merging, and full windows wait in order. */
  readonly batchesInFlightMax: number;
  /** Limits the flows with uncommitted changes. Beyond it, capture discards them and starts again with a new activation and a resync. */
  readonly pendingFlowsMax: number;
  /** Limits the flows that wait to be read from the kernel because their events lack attributes. */
  readonly lookupsMax: number;
  /**
   * The kernel deletes masqueraded flows when their VIP leaves. Such a delete is replicated only after this time, so that the
   * next MASTER keeps the flow. It must cover three VRRP adverts.
   */
  readonly destroyHoldMs: number;
  /** Limits the deletes that wait for `destroyHoldMs`. */
  readonly deferredDestroysMax: number;
  /** Limits the conntrack expectations that wait to be proposed. Further ones are left to the next resync. */
  readonly expectationsMax: number;
}

/**
 * The time between two batches while the standbys get new flows directly. A longer time saves CPU, but a failover loses the
 * closes and other changes of this time.
 */
export const copiedWindowMs = 100;
/**
 * The time between two batches while the standbys also get closes and marks directly. It is short enough for a session that is
 * older than 2 s to be on disk at a power cut.
 */
export const rareWindowMs = 900;
/** Meanwhile the data thread gathers routine events for this long. Every fourth of its messages then causes a commit. */
export const rareGatherMs = 220;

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
 * Bytes of the Raft log that are applied in one turn of the event loop, which is about one full compressed batch. The first
 * burst runs before V8 has optimized the code, and must not delay Raft's heartbeats.
 */
export const applyBytesMax = 16 * 1024;

export interface ApplierOptions {
  /** False in a trial: the node writes no flow into its kernel, and is never ready. */
  readonly writesKernel: boolean;
  /** Limits the netlink messages of one batch. Each batch wakes two threads, and each message blocks the data thread for 1 to 3 µs. */
  readonly batchMessagesMax: number;
  /** Limits the batches that the kernel has not answered. Several are needed, because a busy event loop reads each answer late. */
  readonly batchesInFlightMax: number;
  /** Limits the bytes of queued deletes. Beyond it they are dropped, and a resync finds them again. */
  readonly queueBytesMax: number;
  /**
   * A standby sees no packets, so it extends the timeout of each copy by at least this time. An established TCP connection gets
   * the kernel's timeout instead, but no less than this.
   */
  readonly extensionSeconds: number;
  /** Timeout of ESTABLISHED TCP flows: the kernel's own (nf_conntrack_tcp_timeout_established). */
  readonly tcpEstablishedSeconds: number;
  /**
   * The kernel's nf_conntrack_udp_timeout_stream. After a takeover, ASSURED UDP flows get at least this, as do other non-TCP
   * flows whose remaining time is unknown.
   */
  readonly udpStreamSeconds: number;
  /** The least timeout of an open flow after a takeover, because its last renewal may not have been replicated. */
  readonly rearmedSecondsMin: number;
  /** Whether to set `be_liberal` on TCP entries whose packets now pass another firewall, so that their stale windows drop nothing. */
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

/** How far this node fills its kernel's conntrack table. */
export interface RoomOptions {
  /** A limit below nf_conntrack_max. With null, only nf_conntrack_max applies. */
  readonly entriesMax: number | null;
  /** The share of the limit up to which copies are created. A full kernel would evict another entry for each. */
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
  /** Pause between two checks that the kernel's connection tracking and NAT are in use. */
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

export interface ResyncOptions {
  /** Pause between two periodic resyncs, which compare the kernel with the replicated table. */
  readonly intervalMs: number;
  /** The shorter pause of the active node. It must replicate a renewed timeout before the old one expires on the other nodes. */
  readonly activeIntervalMs: number;
  /** To bound its CPU use, the active node pauses this many times as long as its last resync took, within the two intervals above. */
  readonly pausePerRound: number;
  /** The least pause between two periodic dumps of the whole kernel, for each entry; `fullPauseMsPerEntry` when absent. */
  readonly fullPauseMsPerEntry?: number;
  /** The least pause after a resync that has left work undone. The pause is also at least as long as that resync took. */
  readonly unfinishedIntervalMs: number;
  /** A MASTER that has not become the active node within this time, as without a quorum, gives its copies normal timeouts anyway. */
  readonly rearmAfterMasterMs: number;
  /**
   * How many unreplied flows have their expiry time remembered between dumps. A later expiry shows a further packet, which
   * admits a one-way flow. It must be a power of two.
   */
  readonly deadlinesRemembered: number;
  /** How long a node must have been BACKUP and in sync before it deletes kernel entries that the replicated table lacks. */
  readonly cleanAfterBackupMs: number;
  /** Limits the surplus flows that one resync deletes. Their keys take 20 to 50 bytes each. The next resync does the rest. */
  readonly deletesMax: number;
  /** How long a resync may run in one turn of the event loop, before events and peers are served. */
  readonly sliceMs: number;
}

/** An entry costs about 5 µs, so these dumps take 1 % of a core. */
export const fullPauseMsPerEntry = 0.5;

export const resyncDefaults: ResyncOptions = {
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

/** What decides which firewall has the VIPs. `follow`: VRRP. `lead`: preferably the Raft leader. `strict`: only a leader with a quorum. */
export type VrrpMode = (typeof vrrpModes)[number];

export interface ActivityOptions {
  /** A node that has been active for this time asks to become the Raft leader. The wait doubles after each refusal. */
  readonly leadershipAfterMs: number;
  /** Pause between two heartbeats of the active node. A member that waits for one asks for it. */
  readonly aliveIntervalMs: number;
  /** The leader ends the active role of a node that has been unreachable for this time, which is one election timeout. */
  readonly holderLostMs: number;
  /** How long a planned move of the VIPs waits for the members to report that they are prepared. */
  readonly prepareMs: number;
  /** How long the other members lower their VRRP priority, so that the target of a planned move wins the election. */
  readonly handoverMs: number;
  /** In the mode `strict`, a leader may keep the VIPs for this time after it sent heartbeats that a quorum has answered. */
  readonly leaseMs: number;
  /**
   * In the mode `strict`, a leader that has handed over keeps its track file at 1 for this time, until its successor can take
   * the VIPs.
   */
  readonly handoverGraceMs: number;
  /** How long a drain or a graceful stop waits for another node to take over. */
  readonly leaveMs: number;
  /** In the mode `strict`, how long a drain or a stop waits for its captured changes to be committed before it transfers leadership. */
  readonly settleMs: number;
  /** How long a node waits for the reachable members to report their kernel's boot, which shows whether any kernel still has the flows. */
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
  /** After this time without a quorum, a node is no longer ready. An active node then restarts its capture when the quorum returns. */
  readonly quorumLostMs: number;
  /** A standby is no longer ready when a committed change has waited this long to be written into its kernel. */
  readonly lagMsMax: number;
  /** A node that is not ready for so long logs the reason. */
  readonly deadlineMs: number;
  /** Pause between two refreshes of the track file. keepalived's liveness script fails when they stop. */
  readonly signOfLifeMs: number;
}

export const readinessDefaults: ReadinessOptions = {
  quorumLostMs: 3_000,
  lagMsMax: 3_000,
  deadlineMs: 15_000,
  signOfLifeMs: 500,
};

export interface ChecksOptions {
  /** Pause between two digests of the active node's table, by which the other members detect that their tables differ. */
  readonly digestIntervalMs: number;
  /** How long a verification waits for members that do not answer. */
  readonly answerMs: number;
  /** The same for a request for host facts, which a member answers much faster. */
  readonly surveyMs: number;
  /** A verification checks its differences again after this time, because they may be changes in flight. */
  readonly settleMs: number;
  /** Limits the differences that one member's answer lists. All are counted. At most 4,000. */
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

/** A traffic group: VIPs that move together, and their flows. */
export interface GroupOptions {
  readonly name: string;
  /** Which flows belong to it; null for the only group, which has all. */
  readonly select: GroupSelector | null;
  /** Its VIPs. If empty, the removal of any address from this firewall counts as the loss of one of them. */
  readonly virtualAddresses: readonly string[];
}

/** Selects the flows that are in one of these zones, and have an address in one of these prefixes. An empty list matches all. */
interface GroupSelector {
  readonly zones: readonly number[];
  readonly prefixes: readonly string[];
}

/** The options of every node, witnesses included. The defaults of each section are beside its type. */
export interface NodeOptions {
  readonly cluster: string;
  readonly node: string;
  readonly version: string;
  /** At least one. They must be the same on all members. */
  readonly groups: readonly GroupOptions[];
  readonly checks: ChecksOptions;
  readonly activity: ActivityOptions;
}

/** The options of a node that runs on a firewall. */
export interface ReplicatorOptions extends NodeOptions {
  readonly kernelIncarnation: string;
  /** Null without VRRP. The Raft leader is then the active node. */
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
  readonly resync: ResyncOptions;
  readonly readiness: ReadinessOptions;
}
