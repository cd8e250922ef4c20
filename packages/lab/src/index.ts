/** The lab: firewalls, hosts and switches as network namespaces; traffic, faults and what comes of them. */
export { firewallAddresses, plan, virtualAddresses } from './address-plan.ts';
export { Cluster, type ClusterOptions } from './cluster.ts';
export {
  type ConntrackFilter,
  conntrackView,
  differences,
  normalizeFlow,
} from './conntrack-view.ts';
export { Disk } from './disk.ts';
export {
  CommandFailedError,
  LabError,
  type LabErrorCode,
  ProcessEndedError,
  RootNeededError,
  TimedOutError,
} from './errors.ts';
export { faultFamilies, faults } from './faults/catalogue.ts';
export type { Fault, Mend, Scene, VictimRole } from './faults/fault.ts';
export { frozenDaemon } from './faults/frozen-daemon.ts';
export { breakableCluster, breakInside } from './faults/injected-faults-file.ts';
export { admit, changeMembers, memberAddress, readmit } from './faults/readmission.ts';
export { Firewall, type FirewallEvents, type FirewallOptions } from './firewall.ts';
export { seedFlows } from './flow-seeder.ts';
export { ManagedProcess, type ManagedProcessOptions } from './managed-process.ts';
export {
  type CellOptions,
  type CellResult,
  measureCell,
  measureFault,
  shortcomings,
} from './matrix/cell.ts';
export { everyReplicationMode } from './matrix/cell-traffic.ts';
export { measureControl } from './matrix/control.ts';
export { Namespace, NamespaceSet, sweepOrphans } from './namespace.ts';
export { buildOlderTree, hasCommit, olderTree } from './older-tree.ts';
export type { StatusView, VrrpMode } from './raftwall-daemon.ts';
export {
  type Paths,
  RoutedSite,
  type RoutedSiteOptions,
  routedPlan,
} from './routed/routed-site.ts';
export { routeOver, steeredInterfaces, waitOwners } from './routed/steering.ts';
export { applyRuleset, type InvalidCounters, type RulesetOptions } from './ruleset.ts';
export { Site } from './site.ts';
export { schedule } from './soak/schedule.ts';
export { type SoakOptions, type SoakReport, soak } from './soak/soak.ts';
export { type SshOptions, SshSession } from './ssh-session.ts';
export { tableDifferences } from './table-agreement.ts';
export { Timeline, type TimelineEvent, type TimelineOutput, type Tone } from './timeline.ts';
export { Topology } from './topology.ts';
export { Arrivals, type ArrivalsOptions, type ArrivalsReport } from './traffic/arrivals.ts';
export { NumberedStream, type StreamReport } from './traffic/numbered-stream.ts';
export type { OpeningsReport, TrafficReport } from './traffic/protocol.ts';
export { assertAllSurvived, Traffic, type TrafficOptions } from './traffic/traffic.ts';
export { reniceThreads, unitEnvironment, unitNice } from './unit-priority.ts';
export { type WaitOptions, waitFor } from './wait.ts';
export { capabilities, netlinkSockets, Witness, type WitnessOptions } from './witness.ts';
