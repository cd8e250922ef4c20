import type { ProblemSeverity } from '../../views/health.ts';

/** A reconnection, a change of VRRP's state or a reload takes less. It is just short of two checks. */
export const momentMs = 900;

/** Which member must have the cause. `consequences.ts` defines each. */
export type CauseScope =
  | 'any'
  | 'same-member'
  | 'named-member'
  | 'other-firewall'
  | 'every-firewall'
  | 'lost-majority'
  | 'isolated-node'
  | 'same-link';

/** Problems that explain another one while both are present. */
export interface Cause {
  /** `connection` stands for every kind with `isConnection`, and `blocker` for those with `blocksTakeover`. */
  readonly codes: readonly string[];
  readonly scope: CauseScope;
  /** The effect must have one of these reasons. */
  readonly effectReasons?: readonly string[];
  /** The cause must have one of these. */
  readonly causeReasons?: readonly string[];
}

/** One kind of problem. Everything that shows a problem takes its words from here. */
export interface ProblemKind {
  /** `error`: sessions fail, a failover now could lose some, or a member is lost. `warning`: the cluster works, but needs attention. */
  readonly severity: ProblemSeverity;
  readonly title: string;
  readonly cause: string;
  readonly remedy: string;
  /** By reason. `remedy` has them all. */
  readonly remedies?: Readonly<Record<string, string>>;
  /** It is shown as a consequence of the first of these that is present. */
  readonly follows?: readonly Cause[];
  /** Only the node itself can detect it, so it reports it to the other members. */
  readonly isShared?: true;
  /** A node with this problem cannot take the traffic. */
  readonly blocksTakeover?: true;
  /** A failover now may lose sessions, so the verdict is not green. The node stays eligible. */
  readonly risksSessions: boolean;
  /** A healthy cluster can have it for less than this, so its alarm waits. Its risk counts at once. Default: 0. */
  readonly showAfterMs?: number;
  /** After its alarm, it counts for so long although it is no longer found. Default: 0. */
  readonly keepMs?: number;
  /** A check has no result yet. */
  readonly isAwaited?: true;
  /** By reason: the fields that differ from those of the code. */
  readonly reasons?: Readonly<Record<string, Partial<ProblemKind>>>;
  /** A working site may have it on purpose. It is listed apart from the problems, and leaves the severity alone. */
  readonly isAdvice?: true;
  /** The check under which `doctor` lists it when the daemon reports it. Default: `daemon.health`. */
  readonly check?: string;
  /** The check under which `doctor` lists it when it finds it itself. */
  readonly localCheck?: string;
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
