import type { FlowView, TupleView } from '../../flows/flow-views.ts';
import type { NodeEvent } from '../../log/event-log.ts';
import type { Backup, BackupInfo, MemberChange } from '../../ports.ts';
import type { Coverage, Explanation } from './coverage.ts';
import type { Failover } from './health.ts';
import type { MemberTraffic, NodeStatus } from './status.ts';

export type { FlowView, TupleView };

/** What a helper expects of a flow's peers: a connection that will belong to the flow. */
export interface ExpectationView {
  readonly family: 'ipv4' | 'ipv6';
  /** Of the expected connection, as in `FlowView`. */
  readonly protocol: string;
  readonly zone: number;
  readonly expected: TupleView;
  /** Bits of `expected` that count, in the form of addresses and ports. */
  readonly mask: TupleView;
  /** Original tuple of the flow that expects it. */
  readonly master: TupleView & { readonly protocol: string };
  readonly helper: string | null;
  /** Number of the helper's policy. */
  readonly class: number;
  /** `PERMANENT`, `INACTIVE`, `USERSPACE`. */
  readonly flags: readonly string[];
  /** Life that it had left when the active node reported it. */
  readonly timeoutSeconds: number;
  /** The node whose kernel is the truth for it. */
  readonly node: string | null;
}

/** All given conditions must hold; absent ones do not restrict. */
export interface FlowQuery {
  /** The one flow with this key. */
  readonly key?: string;
  readonly proto?: string;
  /** Address or CIDR prefix of the original source. */
  readonly src?: string;
  /** Address or CIDR prefix of the original destination. */
  readonly dst?: string;
  readonly sport?: number;
  readonly dport?: number;
  /** The same four for the reply tuple. */
  readonly replySrc?: string;
  readonly replyDst?: string;
  readonly replySport?: number;
  readonly replyDport?: number;
  /** Address or CIDR prefix of the source after SNAT, or of the destination before DNAT. */
  readonly natAddress?: string;
  /** The port that goes with that address. */
  readonly natPort?: number;
  /** Addresses, prefixes, ports or ADDRESS:PORT, separated by commas. Each must match an end of either tuple. Not for a `FlowOrder`. */
  readonly endpoints?: string;
  readonly state?: string;
  readonly zone?: number;
  readonly mark?: number;
  /** At most so many flows. */
  readonly limit?: number;
}

/** An operator's change of the flows that match. */
export interface FlowOrder {
  readonly query: FlowQuery;
  /** Their new mark. Without one, they are deleted. */
  readonly mark?: number;
}

export interface FlowOrderResult {
  /** How many were changed. */
  readonly flows: number;
  /** Matching connections that start or end on a firewall and are not replicated. They are unchanged. */
  readonly skipped: number;
  /** The firewalls whose kernels may still have the flows as they were. */
  readonly unconfirmed: readonly string[];
}

/** A part of a listing. */
export interface FlowPage {
  readonly flows: readonly FlowView[];
  /** Where the next part begins; null behind the last. Means something only to the run of the daemon that gave it. */
  readonly next: number | null;
}

/** An activation as it was decided when it was applied (rule A3), the same on every member. */
export interface ActivationView {
  readonly index: number;
  readonly group: string;
  readonly epoch: number;
  readonly node: string;
  readonly accepted: boolean;
  readonly refusedReason: string | null;
}

/** Flows that one side lacks, has too many, and has otherwise than the other. */
interface DifferenceCounts {
  readonly missing: number;
  readonly extra: number;
  readonly different: number;
}

/** One flow in which a member's kernel differs from its table, or its table from that of the reference. */
export interface DifferenceView {
  readonly place: 'kernel' | 'table';
  readonly kind: 'missing' | 'extra' | 'different';
  /** Attributes that are `different`, such as `mark`. */
  readonly attributes: readonly string[];
  /** As the member has it; if it is `missing`, as it should be. */
  readonly flow: FlowView;
}

/** The counts of the report itself are of its kernel against its table. */
export interface VerifyNodeReport extends DifferenceCounts {
  readonly node: string;
  /** Whether the member has said what it found; one that has not is not known to be equal. */
  readonly answered: boolean;
  /** Why it did not answer, if it is unreachable. */
  readonly connectionError?: string | null;
  /** What passes it; only in a routed cluster. */
  readonly traffic?: MemberTraffic | null;
  /** It is a standby in a trial. raftwall does not write its kernel, so `equal` ignores the differences there. */
  readonly kernelIgnored?: boolean;
  /** Key ranges, of 256, in which its table differs from that of the reference, at one log index. */
  readonly tableRanges: number;
  /** Its table against that of the reference, in the ranges that were compared flow by flow. */
  readonly table: DifferenceCounts;
  /** The first of all these, one by one; how many more there are is counted. */
  readonly differences: readonly DifferenceView[];
}

/** Each member's kernel against its table, and the tables of the members against one another. */
export interface VerifyReport {
  readonly equal: boolean;
  /** With whose table the others were compared: the active node, or the node that was asked. */
  readonly reference: string;
  /** Key ranges that were compared flow by flow; those beyond a bound are only counted. */
  readonly rangesCompared: number;
  readonly nodes: readonly VerifyNodeReport[];
  /** `equal` is about replicated flows only; this has the others. */
  readonly coverage?: Coverage | null;
  readonly sets?: readonly SetVerification[];
  /** These two are from `Health`. */
  readonly replicatedFlowsSafe?: boolean;
  readonly trial?: boolean;
}

/** The elements of one set in one kernel, against the replicated ones. */
export interface SetVerification {
  readonly node: string;
  readonly name: string;
  readonly elements: number;
  readonly missing: number;
  readonly extra: number;
  readonly different: number;
  readonly error: string | null;
}

/** What a member said of its machine. */
export interface SurveyNodeReport {
  readonly node: string;
  readonly answered: boolean;
  /** Its wall clock when it answered, in milliseconds; 0 if it did not. */
  readonly wallClockMs: number;
  /** Settings by name: `sysctl NAME`, `config KEY`, `ruleset TABLE` (a digest), `helpers`. */
  readonly facts: Readonly<Record<string, string>>;
}

/** How every member is set up (rule K15). */
export interface SurveyReport {
  /** How long the answers took: wall clocks cannot be compared more closely. */
  readonly durationMs: number;
  readonly nodes: readonly SurveyNodeReport[];
}

/** What a failover drill is to do. */
export interface DrillRequest {
  /** Who takes over; null: any other member that is ready. */
  readonly target: string | null;
  /** Which traffic group moves; null: the first one. */
  readonly group: string | null;
  /** Whether it is moved back when it has been there. */
  readonly returns: boolean;
}

/**
 * One planned move of a traffic group, as the node saw it that carried it before the drill. Times in milliseconds since the move was asked
 * for; null: not seen.
 */
export interface DrillMove {
  readonly from: string;
  readonly to: string;
  /** VRRP had noticed: this node was no longer, or was again, MASTER. */
  readonly detectionMs: number | null;
  /** The successor was the active node: its activation was applied here. */
  readonly takeoverMs: number | null;
  /** The first packet of the synthetic flow was answered by the successor. */
  readonly firstPacketMs: number | null;
  /** How long nobody had answered until then; null on the way back, where that cannot be told. */
  readonly interruptionMs: number | null;
}

/** The watched sessions of one interface and address family. */
export interface DrillInterface {
  /** On the node that had the traffic before the drill. */
  readonly name: string;
  readonly family: 'ipv4' | 'ipv6';
  readonly sessions: number;
  /** How many went on through the target in both directions. */
  readonly continued: number;
  readonly result: DrillTraffic['result'];
}

/** Whether the live sessions went on through the target of a drill. */
export interface DrillTraffic {
  readonly result: 'passed' | 'failed' | 'untested';
  readonly message: string;
  readonly interfaces: readonly DrillInterface[];
}

/** What a failover drill has shown (ADR 6). */
export interface DrillReport {
  readonly group: string;
  /** Where the synthetic flow went; null without VRRP. */
  readonly virtualAddress: string | null;
  /** There, and back. */
  readonly moves: readonly DrillMove[];
  /** Whether the traffic is again where it was. */
  readonly returned: boolean;
  /** One sentence on what went wrong or could not be measured, else null. */
  readonly remark: string | null;
  /** Absent before release 0.5.0. */
  readonly traffic?: DrillTraffic;
}

/** What the admin API needs of a running node. What it refuses it rejects with a `RefusalError`. */
export interface AdminPort {
  status(): NodeStatus;
  /** Flows page by page, at most `pageSize` at a time, so that a long list never holds the loop. */
  flows(query: FlowQuery, pageSize: number): AsyncIterable<readonly FlowView[]>;
  /**
   * Some of the flows, from a cursor on; rows that appear behind the cursor meanwhile are not seen.
   *
   * @param signal Aborted when nobody wants the page any more: it ends where the search is then.
   */
  flowPage(
    query: FlowQuery,
    cursor: number,
    limit: number,
    signal?: AbortSignal,
  ): Promise<FlowPage>;
  /** Resolves when a listing has the replicated flows that are open now. It gives up after a second, and sooner for a local read. */
  waitForNewFlows(isLocal: boolean): Promise<void>;
  /** Whether listings read the kernel: this firewall forwards, and the table cannot follow it. */
  listsKernel(): boolean;
  /** Deletes the flows that match, or sets their mark. Rejects with a `RefusalError`. @param by the author, for the timeline */
  orderFlows(order: FlowOrder, by?: string): Promise<FlowOrderResult>;
  /**
   * Sets how many flows the table may hold, on all members (rule T3); those that are in it stay. Resolves when it holds on
   * this node. Rejects with an `RefusalError`.
   *
   * @param flowsMax From 1 to 100,000,000.
   */
  limitFlows(flowsMax: number): Promise<void>;
  /** Resolves when this node shows everything that was committed before the call. Rejects with an `RefusalError`. */
  barrier(): Promise<void>;
  /** All expectations of the replicated flows; they are few and short-lived. */
  expectations(): readonly ExpectationView[];
  /** Newest last, bounded. */
  activations(): readonly ActivationView[];
  /** Those of the activations that changed the active node, newest last. */
  failovers(): readonly Failover[];
  /**
   * Moves leadership and, where VRRP follows, the virtual addresses, once the target is level. With a traffic group only that moves, and
   * leadership only with the first one (rule A5). Rejects with an `RefusalError`.
   */
  transfer(target: string, group?: string | null): Promise<void>;
  /** Has a ready member take over and, if wanted, gives it back, and measures both; asked of the active node. Rejects with an `RefusalError`. */
  drill(request: DrillRequest): Promise<DrillReport>;
  /** Hands everything over and carries nothing until `undrain`, also not by accident. Rejects with an `RefusalError`. */
  drain(isPersistent?: boolean): Promise<void>;
  undrain(): Promise<void>;
  /**
   * Changes who is a member. Only the leader does it: in VRRP's mode `follow` a firewall takes leadership for it, elsewhere the refusal
   * names the leader. Rejects with an `RefusalError`.
   */
  changeMembers(change: MemberChange): Promise<void>;
  /** Makes everything that is applied now a durable snapshot, unless there is one. Rejects with an `RefusalError`. */
  takeSnapshot(): Promise<BackupInfo>;
  /** The newest snapshot, for a backup; null before the first. */
  openBackup(): Backup | null;
  /** Compares kernel and table of every member, and the tables; `repair` mends the kernels first. Rejects with an `RefusalError`. */
  verify(repair: boolean): Promise<VerifyReport>;
  /** Whether the flows of the active kernel that match would survive a failover. Rejects with a `RefusalError`. */
  explain(query: FlowQuery): Promise<Explanation>;
  /** Asks every member how its machine is set up. Rejects with an `RefusalError`. */
  survey(): Promise<SurveyReport>;
  /** Runs a full reconcile of the kernel and resolves when it is done. */
  reconcile(reason: string): Promise<void>;
  /** Calls back at every change that a watching person would want to see; returns the way to stop. */
  onEvent(listener: (event: NodeEvent) => void): () => void;
  /**
   * Calls back with changes of flows that match, once for each turn of the loop; returns the way to stop. What is too much is told as a
   * gap; only the remaining time of a flow is no change.
   */
  watchFlows(query: FlowQuery, listener: (events: readonly FlowEvent[]) => void): () => void;
  /** The newest few hundred of these, oldest first; those from before the daemon started are gone. */
  recentEvents(): readonly NodeEvent[];
}

/** A flow that came, changed or went (`GET /v1/flows/events`); or changes that are not told. `atMs` is wall-clock time, for people only. */
export type FlowEvent =
  | { readonly kind: 'new' | 'update' | 'destroy'; readonly atMs: number; readonly flow: FlowView }
  | {
      readonly kind: 'gap';
      readonly atMs: number;
      /** How many changes were left out; null: not known, since a snapshot has replaced the table. */
      readonly missed: number | null;
    };
