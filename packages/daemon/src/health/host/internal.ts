// For `doctor` and `drain`. Nothing native is loaded. These names may change in any release.

export { rowOf, unintendedReasons } from '@raftwall/replicator/internal/health';
export { forecastBoot } from '../services/service-checks.ts';
export { checkOnce } from './check-once.ts';
export { checkOf, failed } from './finding.ts';
