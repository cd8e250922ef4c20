// The registry alone, for raftwall's own packages. It loads nothing else. These names may change in any release.

export { unintendedReasons } from './flow-kinds.ts';
export { type HealthCode, problemKinds, rowOf } from './problems.ts';
