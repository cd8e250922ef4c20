/** The checks of one machine, which the daemon and `doctor` share. Nothing native is loaded. */
export { certificateChecks } from './certificate-checks.ts';
export { checkCodes, codeOf } from './check-codes.ts';
export { configWarning } from './config-checks.ts';
export { conntrackdChecks, conntrackdProcesses } from './conntrackd-checks.ts';
export { error, type Finding, ok, orOk, type Severity, warning } from './finding.ts';
export { type Host, thisHost } from './host.ts';
export { withOneIpvsFinding } from './ipvs-checks.ts';
export { keepalivedChecks } from './keepalived-checks.ts';
export { keepalivedRealtimeChecks } from './keepalived-realtime-checks.ts';
export { keepalivedUserChecks } from './keepalived-user-checks.ts';
export { grantedBufferChecks, kernelChecks } from './kernel-checks.ts';
export { rulesetChecks } from './ruleset-checks.ts';
export { selinuxChecks } from './selinux-checks.ts';
export { siteOf } from './site.ts';
