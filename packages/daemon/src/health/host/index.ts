/** The checks of one machine, which the daemon and `doctor` share. Nothing native is loaded. */

export { rowOf, unintendedReasons } from '@raftwall/replicator/health';
export { keepalivedChecks } from '../keepalived/keepalived-checks.ts';
export { selinuxChecks } from '../keepalived/selinux-checks.ts';
export { conntrackdProcesses } from '../kernel/conntrackd-checks.ts';
export { grantedBufferChecks } from '../kernel/kernel-checks.ts';
export { forecastBoot } from '../services/service-checks.ts';
export { checkOnce } from './check-once.ts';
export { checkOf, type Finding, failed, ok, orOk, type Severity, skipped } from './finding.ts';
export { type Host, thisHost } from './host.ts';
