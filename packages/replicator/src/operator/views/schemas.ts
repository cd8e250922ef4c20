// The schemas from which the views take their types, for the admin API.
// Only this entry point loads typebox. Elsewhere a schema is imported with `import type`.

export { FlowSchema, KeySchema, TupleSchema } from '../../flows/flow-schema.ts';
export type { ViewOf } from '../../view-of.ts';
export { CoverageField } from './coverage-schema.ts';
export { forecastFields } from './health-schema.ts';
export { MemberSchema, StatusSchema, TrafficField } from './status-schema.ts';
