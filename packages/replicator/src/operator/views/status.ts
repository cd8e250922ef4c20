import type { LinkStatus } from 'raft-ts';
import type { VrrpMode } from '../../options.ts';
import type { RoutingStatus, VrrpPriority } from '../../ports.ts';
import type { PathStatus } from '../../reach/findings.ts';
import type { Coverage } from './coverage.ts';
import type { Health, Proof } from './health.ts';

/** What one node knows of itself and its cluster: the one read model behind API, CLI, metrics and dashboard. */
export interface NodeStatus {
  readonly cluster: string;
  readonly node: string;
  readonly version: string;
  /** Absent in release 0.1.0. */
  readonly health?: Health;
  readonly role: 'leader' | 'follower' | 'candidate' | 'learner';
  readonly leader: string | null;
  readonly term: number;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  /** Log index up to which this node's kernel is level, in every traffic group; equal to `appliedIndex` on the active node. */
  readonly kernelIndex: number;
  /** Flows in the replicated table. */
  readonly flows: number;
  /** What helpers expect of these flows. */
  readonly expectations: number;
  /** How many flows capture may let into the table, as the members agreed (rule T3). */
  readonly flowsMax: number;
  /** Active node of the first traffic group, or null before any activation. */
  readonly active: string | null;
  /** Epoch of the first traffic group: number of its newest accepted activation, 0 before any. */
  readonly epoch: number;
  /** Votes and keeps the log, and has nothing to do with a kernel (rule V10). */
  readonly witness: boolean;
  /** Present and true if `kernel.apply` is false. */
  readonly trial?: boolean;
  /** May take over every traffic group. */
  readonly ready: boolean;
  /** One sentence that says what is missing; null when ready. */
  readonly notReadyReason: string | null;
  /** The error that keeps a firewall that has joined from becoming ready. */
  readonly joinFailure?: string;
  /** Whether this node is in contact with a quorum. */
  readonly quorum: boolean;
  /** What all members understand in the log (ADR 5). */
  readonly featureLevel: number;
  /** null while no active node has reported it, such as one of release 0.1.0. */
  readonly coverage?: Coverage | null;
  readonly vrrp: VrrpStatus | null;
  readonly capture: CaptureStatus;
  /** null if no flow's mode is `sync`. */
  readonly sync?: SyncStatus | null;
  /** null without the section `routing`. */
  readonly routing?: RoutingStatus | null;
  /** null without the section `steering`, and on a witness. */
  readonly steering?: SteeringStatus | null;
  /** The revision of the cluster settings that this node runs, and the sections that come from it and not from the file. */
  readonly settings?: { readonly revision: number; readonly sections: readonly string[] };
  /** null if the daemon has started beside a kernel that had been in sync. */
  readonly restore?: RestoreStatus | null;
  readonly sets?: readonly SetStatus[];
  readonly groups: readonly GroupStatus[];
  readonly members: readonly MemberStatus[];
  /** A standby forwards packets, or `steering` or `replication.asymmetric` is set. Absent in release 0.1.0. */
  readonly routed?: boolean;
  /** How far the verification has come that this node was asked for; null while there is none. */
  readonly verifying: {
    /** Kernels are compared with their tables, or tables with one another. */
    readonly phase: 'kernels' | 'tables';
    readonly answered: number;
    readonly asked: number;
  } | null;
  /** Kernel side: entries the applier could not bring into the kernel, by errno name, and what reconcile does now. */
  readonly kernel: KernelStatus;
}

export interface VrrpStatus {
  /** Absent in `strict`, and if keepalived.conf could not be read. */
  readonly priority?: VrrpPriority;
  readonly mode: VrrpMode;
  readonly state: 'MASTER' | 'BACKUP' | 'FAULT' | 'STOP' | 'UNKNOWN';
  /** Another node that is MASTER too holds the epoch (rule A3). */
  readonly splitVip: boolean;
  readonly trackFileValue: number;
}

/** Of the first traffic group where there are several. */
interface CaptureStatus {
  /** Sequence number of the newest batch proposed in the current epoch, 0 when none. */
  readonly lastProposed: number;
  /** Sequence number of the newest own batch applied, 0 when none. */
  readonly lastApplied: number;
  /** Age of the oldest operation that is not committed yet, in milliseconds; 0 when none waits. */
  readonly oldestUncommittedMs: number;
}

/** Flows in mode `sync` that this firewall has forwarded since the daemon started. */
export interface SyncStatus {
  /** They were replicated before their first reply passed. */
  readonly protected: number;
  /** The others, by reason. */
  readonly unprotected: Readonly<Record<string, number>>;
}

export interface GroupStatus {
  readonly name: string;
  readonly active: string | null;
  readonly epoch: number;
  readonly released: boolean;
  readonly nextSequence: number;
  /** This node's part in it; null on a witness. */
  readonly local: LocalGroupStatus | null;
}

/** What one node is in one traffic group. */
export interface LocalGroupStatus {
  /** Whether this node may take the group over. */
  readonly ready: boolean;
  /** One sentence that says what is missing; null when ready. */
  readonly notReadyReason: string | null;
  /** Log index up to which this node's kernel has the group's flows. */
  readonly kernelIndex: number;
  readonly vrrp: VrrpStatus | null;
  readonly capture: CaptureStatus;
}

export interface MemberStatus {
  readonly id: string;
  readonly address: string;
  readonly role: 'leader' | 'follower' | 'candidate' | 'learner';
  /** Known on the leader once the member has answered it; elsewhere, of members without a vote, as the leader said last; else null. */
  readonly matchIndex: number | null;
  /** Committed entries that it lacks, known as `matchIndex` is. */
  readonly behind: number | null;
  /** Heard of by the leader within an election timeout; on other nodes, and before its first answer: connected. */
  readonly reachable: boolean;
  /** Its kernel has been in sync with the table. false while it is unreachable. */
  readonly level: boolean;
  /** Its kernel is ready for the VIPs. false while it is unreachable. */
  readonly ready: boolean;
  readonly witness: boolean;
  /** Present and true if it is reachable, and its `kernel.apply` is false. */
  readonly trial?: boolean;
  /** The addresses of its interfaces, without those of `cluster.virtualAddresses`. */
  readonly addresses?: readonly string[];
  /** What it said that it understands in the log (ADR 5). */
  readonly featureLevel: number;
  // Release 0.1.0 lacks the following fields.
  /** `unknown`: it is unreachable. */
  readonly state?: 'active' | 'standby' | 'not-ready' | 'witness' | 'unknown';
  /** Its VRRP state by traffic group; empty if that is not known. */
  readonly vrrp?: Readonly<Record<string, VrrpStatus['state']>>;
  /** Its VRRP priority by traffic group, where that is known. */
  readonly vrrpPriorities?: Readonly<Record<string, VrrpPriority>>;
  /** Committed entries that its kernel lacks, or the table of a witness; null if that is not known. */
  readonly lag?: number | null;
  /** Milliseconds since it last answered this node; null if it has not since this node started. */
  readonly lastContactMs?: number | null;
  /** Why this node cannot exchange messages with it; null if it can. */
  readonly connectionError?: string | null;
  /** From this node to the member, in the order of preference. Absent if there is only one. */
  readonly links?: readonly LinkStatus[];
  /** null if it is unreachable, a witness, or runs release 0.1.0. */
  readonly traffic?: MemberTraffic | null;
  /** The release that it runs; null if it is unreachable or has not reported yet. Absent before release 0.3.0. */
  readonly version?: string | null;
  /** Whether its kernel has the flows of the other firewalls; null if that does not apply or it is unreachable. Absent before release 0.3.0. */
  readonly proof?: Proof | null;
  /** The checks of its interfaces and routes. Absent if it is unreachable, or if it or this node runs none. */
  readonly paths?: PathStatus;
}

/** The packets that pass one firewall. */
export interface MemberTraffic {
  /** Whether it has forwarded a packet in the last 30 s. */
  readonly forwards: boolean;
  /** Over the last 2 s. */
  readonly packetsPerSecond: number;
  /** Replicated TCP connections of which it forwarded a packet in the 30 s before its last resync. */
  readonly tcpFlows: number;
}

export interface KernelStatus {
  /** Another member whose table this one's was last found to differ from, and at which log index (rule T6); null: equal. */
  readonly tableDifference: { readonly node: string; readonly index: number } | null;
  readonly entriesInKernel: number | null;
  /** Entries that this kernel may hold (rule K15); null: no limit. */
  readonly entriesMax: number | null;
  readonly queued: number;
  readonly failuresByErrno: Readonly<Record<string, number>>;
  readonly overruns: number;
  readonly reconciling: boolean;
  /** How far the comparison that runs has come; null when none runs. */
  readonly reconcileProgress: {
    readonly reason: string;
    readonly entries: number;
    readonly entriesExpected: number;
    readonly rows: number;
    readonly rowsExpected: number;
  } | null;
  readonly lastReconcile: {
    readonly reason: string;
    readonly created: number;
    readonly updated: number;
    readonly deleted: number;
    readonly durationMs: number;
  } | null;
}

/** The owners as this firewall's kernel uses them. After a failure they are ahead of the log. */
export interface SteeringStatus {
  readonly buckets: number;
  /** Of the committed map. */
  readonly revision: number;
  /** The firewall that gets the traffic between inside hosts, and the tied buckets. */
  readonly home?: string | null;
  readonly tiedBuckets?: number;
  /** All firewalls that steer. `share` is from 0 to 1. */
  readonly owners: readonly {
    readonly id: string;
    readonly buckets: number;
    readonly share: number;
  }[];
}

/** A replicated set in this node's kernel. */
export interface SetStatus {
  readonly name: string;
  readonly elements: number;
  /** The time between two polls; null if events show all changes. */
  readonly pollMs: number | null;
  readonly error: string | null;
}

/** Whether this firewall wrote its stored flows to the kernel when it booted. */
export interface RestoreStatus {
  readonly outcome:
    | 'running'
    | 'restored'
    | 'not-needed'
    | 'off'
    | 'too-old'
    | 'clock'
    | 'no-record'
    | 'failed';
  readonly flows: number;
  /** Since the node was last in sync; null where that did not matter or is not known. */
  readonly outageSeconds: number | null;
  readonly description: string;
}
