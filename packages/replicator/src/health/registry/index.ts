// The registry alone. It loads nothing else.

export { unintendedReasons } from './flow-kinds.ts';
export { type HealthCode, problemKinds, rowOf } from './problems.ts';
