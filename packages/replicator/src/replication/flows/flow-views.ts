import type { ViewOf } from '../../base/view-of.ts';
import type { FlowSchema, TupleSchema } from './flow-schema.ts';

/** One direction of a flow as people read it. */
export type TupleView = ViewOf<typeof TupleSchema>;

/** One flow as the API shows it (contract: `raftwall flows --json`). */
export type FlowView = ViewOf<typeof FlowSchema>;
