import type { ViewOf } from '../base/view-of.ts';
import type { CoverageSchema } from './coverage-schema.ts';
import type { ExplanationSchema } from './explanation-schema.ts';
import type { Advice } from './reasons.ts';

/** How many of the forwarded flows would survive a failover now. The counts are from the active nodes' last resyncs. */
export type Coverage = ViewOf<typeof CoverageSchema>;

export type SessionCounts = NonNullable<Coverage['sessions']>;

export type Protection = keyof SessionCounts;

/** Flows of one protocol that are not replicated for one reason. */
export type FlowClass = Omit<Coverage['classes'][number], keyof Advice>;

export type Explanation = ViewOf<typeof ExplanationSchema>;

/** Whether one connection would survive a failover now. */
export type FlowExplanation = Explanation['flows'][number];

/** The firewalls that a flow's packets pass, as far as their kernels show it. */
export type FlowPath = NonNullable<FlowExplanation['path']>;
