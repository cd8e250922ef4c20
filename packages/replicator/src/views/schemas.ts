// The schemas from which the views take their types, for the admin API.
// Only this entry point loads typebox. Elsewhere a schema is imported with `import type`.

export type { ViewOf } from '../base/view-of.ts';
export { FlowSchema, KeySchema } from '../replication/flows/flow-schema.ts';
export { ActivationSchema, FailoverSchema } from './activation-schema.ts';
export { DrillReportSchema, MoveTrafficSchema } from './drill-schema.ts';
export { ExpectationSchema } from './expectation-schema.ts';
export { ExplanationSchema } from './explanation-schema.ts';
export { MemberSchema, StatusSchema } from './status-schema.ts';
export { SurveySchema } from './survey-schema.ts';
export { VerifySchema } from './verify-schema.ts';
