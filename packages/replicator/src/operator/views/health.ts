import type { ViewOf } from '../../view-of.ts';
import type { HealthSchema } from './health-schema.ts';
import type { MemberStatus } from './status.ts';

/** The state of the cluster, as far as one node can know it. */
export type Health = ViewOf<typeof HealthSchema>;

/** Something that is wrong now. */
export type Problem = Health['problems'][number];
export type ProblemSeverity = Problem['severity'];

export type PlanKind =
  | 'start'
  | 'stop'
  | 'reload'
  | 'join'
  | 'leave'
  | 'transfer'
  | 'drain'
  | 'trial-step';

/** Planned work that is in progress. Its `kind` is a `PlanKind`, and later releases may add some. */
export type PlannedChange = NonNullable<Health['planned']>[number];

export type Proof = NonNullable<MemberStatus['proof']>;

/** The result of checking that a firewall's kernel has the flows of another one. */
export type ProofResult = Omit<Proof, 'state'>;

/** Why the active node changed. */
export type FailoverCause =
  | 'first-start'
  | 'reboot'
  | 'transfer'
  | 'drain'
  | 'node-lost'
  | 'keepalived-stopped'
  | 'vrrp-fault'
  | 'not-ready'
  | 'split-brain'
  | 'vrrp-priority'
  | 'leader-change'
  | 'unknown';

/** A change of the active node of a traffic group. */
export interface Failover {
  /** Of the activation in the log; 0 while that waits for a quorum. */
  readonly index: number;
  readonly group: string;
  readonly epoch: number;
  /** null for the first active node, and where the history no longer has the one before. */
  readonly from: string | null;
  readonly to: string;
  /** When `to` became MASTER, by its wall clock. null if it was not recorded, as with members of release 0.1.0. */
  readonly atMs: number | null;
  /** From then until `to` was active with all flows in its kernel. null also for a takeover without a quorum. */
  readonly durationMs: number | null;
  /**
   * The longest that traffic can have stopped: from the last sign that the former firewall forwarded, until `to` was MASTER. Absent or null
   * if it was not measured, as for a planned move.
   */
  readonly outageMs?: number | null;
  readonly cause: FailoverCause;
  /** The cause as a sentence. */
  readonly description: string;
}
