import type { Backup, BackupInfo, MemberChange } from '../base/ports.ts';
import type { ViewOf } from '../base/view-of.ts';
import type { NodeEvent } from '../cluster/log/event-log.ts';
import type { FlowView, TupleView } from '../replication/flows/flow-views.ts';
import type { ActivationSchema } from './activation-schema.ts';
import type { Explanation } from './coverage.ts';
import type { DrillReportSchema } from './drill-schema.ts';
import type { ExpectationSchema } from './expectation-schema.ts';
import type { Failover } from './health.ts';
import type { NodeStatus } from './status.ts';
import type { SurveySchema } from './survey-schema.ts';
import type { VerifySchema } from './verify-schema.ts';

export type { FlowView, TupleView };

/** What a helper expects of a flow's peers: a connection that will belong to the flow. */
export type ExpectationView = ViewOf<typeof ExpectationSchema>;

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
export type ActivationView = ViewOf<typeof ActivationSchema>;

/** Each member's kernel against its table, and the tables of the members against one another. */
export type VerifyReport = ViewOf<typeof VerifySchema>;
export type VerifyNodeReport = VerifyReport['nodes'][number];

/** One flow in which a member's kernel differs from its table, or its table from that of the reference. */
export type DifferenceView = VerifyNodeReport['differences'][number];

/** The elements of one set in one kernel, against the replicated ones. */
export type SetVerification = NonNullable<VerifyReport['sets']>[number];

/** How every member is set up (rule K15). */
export type SurveyReport = ViewOf<typeof SurveySchema>;

/** What a failover drill is to do. */
export interface DrillRequest {
  /** Who takes over; null: any other member that is ready. */
  readonly target: string | null;
  /** Which traffic group moves; null: the first one. */
  readonly group: string | null;
  /** Whether it is moved back when it has been there. */
  readonly returns: boolean;
  /** The target is tested even if its rules differ. */
  readonly isForced?: boolean;
  /** As in `MoveOptions`. */
  readonly waitMs?: number | undefined;
}

export interface MoveOptions {
  /** The target is not checked, and the traffic stays there even if it fails. */
  readonly isForced: boolean;
  /** How long nothing may go on before the traffic returns. */
  readonly waitMs: number | undefined;
}

/** What a failover drill has shown (ADR 6). */
export type DrillReport = ViewOf<typeof DrillReportSchema>;

/** One planned move of a traffic group, as the node saw it that carried it before the drill. A time is null if it was not seen. */
export type DrillMove = DrillReport['moves'][number];

/** Whether the live sessions went on through the target of a drill. */
export type DrillTraffic = NonNullable<DrillReport['traffic']>;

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
   * Moves leadership and, where VRRP follows, the virtual addresses, once the target is in sync. With a traffic group only that moves, and
   * leadership only with the first one (rule A5). Rejects with an `RefusalError`.
   *
   * @returns whether the traffic has flowed, for each firewall that has judged the move
   */
  transfer(
    target: string,
    group?: string | null,
    isForced?: boolean,
    waitMs?: number,
  ): Promise<readonly DrillTraffic[]>;
  /** Has a ready member take over and, if wanted, gives it back, and measures both; asked of the active node. Rejects with an `RefusalError`. */
  drill(request: DrillRequest): Promise<DrillReport>;
  /** Hands everything over and carries nothing until `undrain`, also not by accident. Rejects with an `RefusalError`. */
  drain(
    isPersistent?: boolean,
    isForced?: boolean,
    waitMs?: number,
  ): Promise<readonly DrillTraffic[]>;
  /** Drains, and announces work. Both end at the deadline, or when the node is ready after a reboot. A witness only announces it. */
  drainFor(
    durationMs: number,
    isForced?: boolean,
    waitMs?: number,
  ): Promise<readonly DrillTraffic[]>;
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
