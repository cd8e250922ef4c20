import type { ViewOf } from '../base/view-of.ts';
import type { FailoverSchema } from './activation-schema.ts';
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
  | 'maintenance'
  | 'trial-step';

/** Planned work that is in progress. Its `kind` is a `PlanKind`, and later releases may add some. */
export type PlannedChange = NonNullable<Health['planned']>[number];

export type Proof = NonNullable<MemberStatus['proof']>;

/** The result of checking that a firewall's kernel has the flows of another one. */
export type ProofResult = Omit<Proof, 'state'>;

/** A change of the active node of a traffic group. */
export type Failover = ViewOf<typeof FailoverSchema>;
export type FailoverCause = Failover['cause'];
