import type { ReplicatorOptions } from '../../base/options.ts';
import type {
  ConsensusStatus,
  InjectionMode,
  TrackValue,
  VrrpPriority,
  VrrpState,
} from '../../base/ports.ts';
import type { ClusterState, GroupState } from '../log/cluster-state.ts';
import type { Deadlines } from './deadlines.ts';

/** A node's part in one traffic group. */
export type Role =
  /** The log is being replayed, and the node receives no kernel events yet. */
  | { readonly name: 'starting' }
  /** Not MASTER, and no active node has confirmed the table since startup or a snapshot. Its flows may be long gone. */
  | { readonly name: 'syncing' }
  /** Not MASTER. The kernel follows the table. */
  | { readonly name: 'standby' }
  /** MASTER. An activation is proposed under this id until the log decides it. */
  | { readonly name: 'claiming'; readonly attempt: string; readonly expectedEpoch: number }
  /** The node owns the epoch, and injects the flows that its kernel still lacks. */
  | { readonly name: 'promoting'; readonly epoch: number }
  /** The kernel is authoritative, and its events are captured. */
  | ({ readonly name: 'active' } & Capturing)
  /** No longer MASTER. Capture goes on until the last events are committed, or another node activates. */
  | ({ readonly name: 'demoting'; readonly isSettled: boolean } & Capturing)
  /** MASTER while another node owns the epoch: split brain. It may claim once more if it `hasDeferred` its claim. */
  | { readonly name: 'fenced'; readonly hasDeferred?: true }
  | { readonly name: 'stopped' };

export interface Capturing {
  readonly epoch: number;
  readonly sinceMs: number;
  /** Not 0 while the kernel may have flows that capture has missed. Only a resync that began under the same number closes the gap. */
  readonly gap: number;
}

/** The steps by which a node proves that it may take the VIPs. */
export type Readiness =
  /** The node is drained, failed or without a quorum, or the active node has a gap. */
  | { readonly name: 'waiting' }
  /** It asks the leader for a commit index that a quorum confirms. */
  | { readonly name: 'asking'; readonly request: number }
  /** After it has applied a later index, the active node has to report that its kernel is in the log. */
  | { readonly name: 'confirming'; readonly index: number }
  /** The kernel has to reach the index of that report. */
  | { readonly name: 'catching-up'; readonly index: number }
  | { readonly name: 'ready'; readonly sinceMs: number };

/** A batch or a heartbeat that the log has accepted. */
export interface ActiveReport {
  readonly index: number;
  /** A `CaptureState`. */
  readonly capture: number;
  /** The active node had applied this index at the time that `capture` describes. */
  readonly asOfIndex: number;
}

/** Another firewall, as of its last beacon. */
export interface Peer {
  readonly atMs: number;
  readonly isMaster: boolean;
  /** Its track file is above 0. */
  readonly isEligible: boolean;
  /** When it last reported that it is active and that its flows reach the log. */
  readonly replicatedAtMs: number;
  readonly priority: VrrpPriority | null;
}

/** Whether replication connects a node with the MASTER, or the MASTER with a quorum. Only `follow` and `lead` use it. */
export interface Contact {
  /** The last evidence of it, or the node's start. */
  readonly atMs: number;
  readonly sinceMs: number;
  /** When the node last asked for a heartbeat in place of a beacon. */
  readonly askedAtMs: number;
  /** Shortly after the end of the last long break, and the epoch before that break. */
  readonly resumesAtMs: number;
  readonly epoch: number;
  /** It has been missing for longer than a failover takes, so a MASTER may be forwarding flows that are not replicated. */
  readonly isLost: boolean;
  /** When the other reachable voters were last a majority by themselves, and whether that held until the quorum ended. */
  readonly majorityAtMs: number;
  readonly hadMajority: boolean;
}

/** The results of the checks of a firewall's interfaces and routes. */
export interface PathFacts {
  /** A check has no result yet. */
  readonly isPending: boolean;
  /** A place where this firewall fails and another one works. */
  readonly failure: string | null;
  /** The firewalls that work at all such places. */
  readonly successors: readonly string[];
  /** Of a second MASTER: whether it reaches fewer neighbors than the active node. */
  readonly versusActive: 'unknown' | 'worse' | 'no-worse';
  /** The active node reports a failure of its own. */
  readonly isActiveFailing?: boolean;
}

export interface PathMemory {
  readonly isFailing: boolean;
  /** When a path was last failing. */
  readonly failedAtMs: number;
  /** A path has failed again soon after it had recovered. */
  readonly isFlapping: boolean;
  /** This MASTER hands the traffic to a standby that works where it fails. */
  readonly givesWay: boolean;
  readonly gaveWayAtMs: number;
  /** A path was failing when it was last a standby. */
  readonly failedAsStandby: boolean;
  /** No failback begins before this time. */
  readonly calmAtMs: number;
  /** Since when this MASTER leaves the epoch to the active node, and when it last reached fewer neighbors. */
  readonly defersSinceMs: number;
  readonly worseAtMs: number;
  /** Since when this MASTER is fenced by an active node that fails, while it works itself. */
  readonly betterSinceMs: number;
}

/** Each `…SinceMs` is `never` while its condition does not hold. */
export interface RoleState {
  role: Role;
  readiness: Readiness;
  /** `replacing`: a snapshot is being installed. `confirmed`: a node that is running has been active since. */
  table: 'replacing' | 'unconfirmed' | 'confirmed';
  /** Source of attempt, request and gap numbers. */
  serial: number;

  /** `yielding`: the daemon is exiting, and offers the VIPs to a ready node. `resigned`: it gives up its epoch too. */
  exit: 'none' | 'yielding' | 'resigned';
  /** During a drain or an exit, capture goes on until another node is active. */
  keepsEpoch: boolean;
  isDrained: boolean;
  /** It is drained, its checks have not passed since it joined, or it gives way because a path has failed. */
  shunsTraffic: boolean;
  /** Why this node can never be ready again. */
  failure: string | null;
  /** A planned transfer to another node, or to this one, is under way until then. */
  stepBackUntilMs: number;
  targetUntilMs: number;

  /** What the active node last reported of its capture, and its last report without a gap. */
  activeHasGap: boolean;
  complete: ActiveReport;
  gapClosedAtMs: number;

  hasQuorum: boolean;
  quorumSeenMs: number;
  /** The quorum has been lost for `quorumLostMs`. */
  isCutOff: boolean;
  /** When the node first had a quorum, or regained it after it was cut off. */
  quorumSinceMs: number;
  leaderSinceMs: number;
  leaseEndMs: number;
  backupSinceMs: number;
  /** The kernel has every flow of the table that it has capacity for. */
  inSyncSinceMs: number;
  /** No node is active. Time without a quorum does not count. */
  vacantSinceMs: number;
  masterSinceMs: number;
  contact: Contact;
  /** The kernel had all flows when the contact ended. */
  wasComplete: boolean;
  /** The highest `VrrpPriority.current` since the firewalls last had equal weights. */
  checkedPriority: number;
  paths: PathMemory;
  /** As BACKUP it has a higher priority than the MASTER. */
  outranksSinceMs: number;
  /** Its failback waits only for the supervisor of moves. */
  awaitsSupervisor: boolean;
  /** When it last delayed its failback. */
  delayedAtMs: number;

  /** The outputs, as last sent in an effect. */
  injection: InjectionMode;
  trackValue: TrackValue;
  trackAgeMs: number;
  /** Whether VRRP may give this node the VIPs. */
  isEligible: boolean;
}

/**
 * The restore of the stored flows after a boot.
 * - `pending`: the kernel is yet to get them, or may have some that the log has ended. It must not become authoritative or follow the table.
 * - `writing`: the same, while flows are being written.
 * - `written`: the kernel is right. The table still has the flows that expired in the outage, until an active node has finished its first resync.
 */
export type RestorePhase = 'none' | 'pending' | 'writing' | 'written';

export function isRestoring({ restore }: Facts): boolean {
  return restore === 'pending' || restore === 'writing';
}

/** Why a kernel cannot forward the table's flows. `catching-up`: it has not been checked yet. */
export interface KernelLack {
  readonly reason: 'catching-up' | 'no-rules' | 'no-forwarding' | 'no-tracking' | 'no-nat';
  readonly text: string;
}

/** The committed state, read only. */
export type LogView = Pick<ClusterState, 'group' | 'groups' | 'member' | 'members' | 'hasSynced'>;

/** The node's surroundings at the time of a step. The machine compares them with its state, so a missed notification only delays it. */
export interface Facts {
  readonly nowMs: number;
  readonly vrrp: {
    readonly state: VrrpState;
    readonly mastering: boolean;
    readonly advertIntervalMs: number | null;
    readonly priority: VrrpPriority | null;
    readonly failbackDelayMs?: number | undefined;
  };
  /** Absent where the path checks must not move the traffic. */
  readonly pathChecks?: PathFacts | undefined;
  readonly peers: ReadonlyMap<string, Peer>;
  /** Routes lead packets through standbys too. Such traffic fails without an active node, so a silent MASTER cannot do its job. */
  readonly needsActiveNode: boolean;
  /** The log's storage has failed, and the leader still takes this node's batches. */
  readonly isGuest: boolean;
  readonly cluster: ConsensusStatus;
  readonly quorumAgeMs: number;
  readonly log: LogView;
  readonly appliedIndex: number;
  readonly kernelIndex: number;
  /** Since when a change of the table has been waiting for this standby's kernel; `never` if none is. */
  readonly waitingSinceMs: number;
  /** Entries up to this index were committed before the node started. */
  readonly replayedUntil: number;
  readonly isTableEmpty: boolean;
  /** Why the kernel cannot forward the table's flows, or null. */
  readonly missingHooks: KernelLack | null;
  readonly areHooksChecked: boolean;
  /** Why the kernel has no capacity for all flows, or null. */
  readonly shortage: string | null;
  /** Why it lacks the cluster settings or the elements of a set. That never moves the VIPs away. */
  readonly sharedStateLack?: string | null;
  /** Why its proofs have been failing for a while. */
  readonly proofFailure?: string | null;
  /** Why a firewall that has joined must not take traffic yet. */
  readonly joinBlocker?: string | null;
  /** Why the last move to this firewall has failed. */
  readonly failedMove?: string | null;
  /** The supervisor of moves has not allowed a failback in this epoch. */
  readonly blocksFailback?: boolean;
  /** As in `MoveBlockers`. */
  readonly isReclaiming?: boolean;
  readonly restore: RestorePhase;
}

export type Input =
  /** A fact may have changed, or a deadline has passed. */
  | { readonly kind: 'poll' }
  | { readonly kind: 'start'; readonly trackValue: TrackValue }
  | { readonly kind: 'stop' }
  | { readonly kind: 'fail'; readonly reason: string }
  // An operator's request, stage by stage.
  | { readonly kind: 'depart' | 'drain' | 'drained' | 'undrain' | 'yield' | 'resign' }
  | { readonly kind: 'transfer'; readonly isTarget: boolean }
  // The log has accepted an activation, a batch or a heartbeat.
  | { readonly kind: 'activation'; readonly index: number; readonly before: GroupState }
  | ({ readonly kind: 'written' } & ActiveReport)
  | { readonly kind: 'restoring' | 'restored' }
  // Capture has missed events, or needs a new epoch: its sequence is broken, or a VIP has left and returned.
  | { readonly kind: 'events-lost' | 'sequence-lost' }
  // The results of effects.
  | { readonly kind: 'refused'; readonly attempt: string }
  | { readonly kind: 'promoted' | 'settled'; readonly epoch: number }
  | { readonly kind: 'resynced'; readonly gap: number }
  | { readonly kind: 'commit-index'; readonly request: number; readonly index: number };

export type Effect =
  // Changes, each sent once.
  | { readonly kind: 'role'; readonly from: Role; readonly to: Role }
  | { readonly kind: 'ready'; readonly isReady: boolean }
  | { readonly kind: 'inject'; readonly mode: InjectionMode }
  | { readonly kind: 'track'; readonly value: TrackValue; readonly ageMs: number }
  | { readonly kind: 'lease-expired' }
  | { readonly kind: 'start-capture'; readonly epoch: number }
  | { readonly kind: 'stop-capture'; readonly flushes: boolean }
  | { readonly kind: 'resync'; readonly reason: string }
  | { readonly kind: 'quorum-regained' | 'set-liberal' | 'heartbeat' | 'ask-heartbeat' }
  // Work, repeated in every step until its result arrives.
  | { readonly kind: 'claim'; readonly attempt: string; readonly expectedEpoch: number }
  | { readonly kind: 'promote' | 'settle' | 'release'; readonly epoch: number }
  | { readonly kind: 'ask-commit-index'; readonly request: number }
  | { readonly kind: 'fill' };

export interface RoleOptions
  extends Pick<ReplicatorOptions, 'node' | 'kernelIncarnation' | 'activity' | 'readiness'> {
  readonly group: string;
  readonly writesKernel: boolean;
  /** No replication rule keeps flows from the standbys. */
  readonly isLossless: boolean;
  readonly isAsymmetric: boolean;
  /** Differs in each run of the daemon: the log that is replayed has the attempts of earlier runs. */
  readonly runId: string;
}

/** One step under way. `state` is its own copy. */
export interface Turn {
  readonly options: RoleOptions;
  readonly state: RoleState;
  readonly facts: Facts;
  /** The group as committed. */
  readonly group: GroupState;
  readonly time: Deadlines;
  readonly effects: Effect[];
}

export function isCapturing(role: Role): role is Extract<Role, Capturing> {
  return role.name === 'active' || role.name === 'demoting';
}

/** The epoch that the node owns, or 0. */
export function epochOf(role: Role): number {
  return 'epoch' in role ? role.epoch : 0;
}

/** The active node of a group, or null. */
export function activeOf({ node, released }: GroupState): string | null {
  return released ? null : node;
}
