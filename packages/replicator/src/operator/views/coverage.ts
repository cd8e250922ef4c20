import type { FlowView } from '../../flows/flow-views.ts';
import type { ViewOf } from '../../view-of.ts';
import type { CoverageSchema } from './coverage-schema.ts';
import type { Advice, LossReason } from './reasons.ts';

/** How many of the forwarded flows would survive a failover now. The counts are from the active nodes' last resyncs. */
export type Coverage = ViewOf<typeof CoverageSchema>;

/** Flows of one protocol that are not replicated for one reason. */
export type FlowClass = Omit<Coverage['classes'][number], keyof Advice>;

/** The firewalls that a flow's packets pass, as far as their kernels show it. */
export interface FlowPath {
  readonly original: readonly string[];
  readonly reply: readonly string[];
  /** Those of which the direction is not known. */
  readonly either: readonly string[];
}

/** Whether one connection would survive a failover now. */
export interface FlowExplanation {
  /** As the active node's kernel has it. */
  readonly flow: FlowView;
  /** It is replicated, in the kernel of every standby that could take over, and the verdict has no risk for it. */
  readonly survives: boolean;
  /** The members whose kernels have it. */
  readonly members: readonly string[];
  /** Only in a routed cluster. */
  readonly path?: FlowPath;
  /** The next two only for a steered flow. */
  readonly owner?: string;
  readonly bucket?: number;
  /** A sentence for each place on its path that a standby could not test. It does not affect `survives`. */
  readonly untested?: readonly string[];
  /** The next three are null if it survives. */
  readonly reason: LossReason | null;
  readonly cause: string | null;
  readonly remedy: string | null;
}

export interface Explanation {
  /** The cluster is in a trial, so `survives` is the forecast for after `trial accept`. */
  readonly trial?: boolean;
  /** How many flows in the active nodes' kernels match, listed or not. */
  readonly matched: number;
  readonly flows: readonly FlowExplanation[];
  /** Firewalls that are unreachable or did not answer in time. */
  readonly unanswered: readonly string[];
}
