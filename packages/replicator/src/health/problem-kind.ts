import type { ProblemSeverity } from '../views/health.ts';

/** One kind of problem. Everything that shows a problem takes its words from here. */
export interface ProblemKind {
  /** `error`: sessions fail, a failover now could lose some, or a member is lost. `warning`: the cluster works, but needs attention. */
  readonly severity: ProblemSeverity;
  readonly title: string;
  readonly cause: string;
  readonly remedy: string;
  /** Only the node itself can detect it, so it reports it to the other members. */
  readonly isShared?: true;
  /** A node with this problem cannot take the traffic. */
  readonly blocksTakeover?: true;
  /** A failover now may lose sessions, so the verdict is not green. The node stays eligible. */
  readonly risksSessions?: true;
  /** A working site may have it on purpose. It is listed apart from the problems, and leaves the severity alone. */
  readonly isAdvice?: true;
  /** The daemon does not make this check. */
  readonly isDoctorOnly?: true;
  /** It explains why a member is lost. A member has one of these at a time. */
  readonly isConnection?: true;
  /** It is not reported without a quorum. */
  readonly needsQuorum?: true;
  /** It comes and goes with the traffic, so the log has no line for its start and its end. */
  readonly isUnlogged?: true;
  /** The Prometheus alert for it, if that is not `RaftwallProblem`. */
  readonly alert?: string;
}
