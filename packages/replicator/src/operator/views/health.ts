export type ProblemSeverity = 'warning' | 'error';

/** Something that is wrong now. */
export interface Problem {
  /** Stable; the troubleshooting page has a section for each. */
  readonly code: string;
  readonly severity: ProblemSeverity;
  /** The member that has it; null for the cluster. */
  readonly member: string | null;
  /** A fixed name, where the code has several reasons. Members before release 0.5.0 report none. */
  readonly reason?: string;
  /** The other members that it concerns. */
  readonly peers?: readonly string[];
  /** Of a difference: the members that were compared, in groups that agree. */
  readonly sides?: readonly (readonly string[])[];
  /** A change in `Health.planned` explains it. Until that is overdue, it is a warning without a log line or an alert. */
  readonly inProgress?: boolean;
  readonly message: string;
  readonly cause: string;
  readonly remedy: string;
  /** The position in `Health.problems` of the problem that explains this one. That one is no consequence itself. */
  readonly consequenceOf?: number;
}

export type PlanKind =
  | 'start'
  | 'stop'
  | 'reload'
  | 'join'
  | 'leave'
  | 'transfer'
  | 'drain'
  | 'trial-step';

/** Planned work that is in progress. */
export interface PlannedChange {
  /** A `PlanKind`. Later releases may add some. */
  readonly kind: string;
  /** null for the cluster. */
  readonly member: string | null;
  readonly message: string;
  /** Until its deadline; null if only the operator ends it. */
  readonly remainingMs: number | null;
}

/** The state of the cluster, as far as one node can know it. */
export interface Health {
  /** Of the worst problem. */
  readonly severity: ProblemSeverity | 'ok';
  /** Who carries the traffic, who can take over, and whether sessions would survive a failure now. */
  readonly summary: string;
  /** Every standby that can take over has a fresh proof, and no problem puts sessions at risk. Absent before release 0.3.0. */
  readonly sessionsSafe?: boolean;
  /** The same for the replicated flows alone. In a trial: as it would be after `trial accept`. Absent before release 0.5.0. */
  readonly replicatedFlowsSafe?: boolean;
  /** All reachable firewalls are in a trial. */
  readonly trial?: boolean;
  /** The members that are known to carry traffic, standbys that forward included. */
  readonly carriers: readonly string[];
  /** The members that could take over from one of them. */
  readonly standbys: readonly string[];
  /** Errors first. */
  readonly problems: readonly Problem[];
  /** The changes that explain the problems with `inProgress`. Absent if there are none. */
  readonly planned?: readonly PlannedChange[];
  /** Settings to review, which a working site may have on purpose. Absent if there are none. */
  readonly advice?: readonly Problem[];
}

/** The result of checking that a firewall's kernel has the flows of another one. */
export interface ProofResult {
  /** Of the last check that passed; null if none has. */
  readonly ageMs: number | null;
  /** In that check: from the event of the newest flow until the firewall had confirmed it. */
  readonly delayMs: number | null;
  /** Why there is no proof now. */
  readonly failure: string | null;
  /** The same as a fixed name. Members before release 0.5.0 report none. */
  readonly reason?: string;
}

export interface Proof extends ProofResult {
  /** `pending`: the first check is under way. */
  readonly state: 'fresh' | 'pending' | 'failed';
}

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
