// For raftwall's own packages. These names may change in any release.

export { parseAddress } from '../flows/address.ts';
export { prepareRules } from '../flows/replication-rules.ts';
export type { Action } from '../log/event-log.ts';
export { allBuckets } from '../log/steering-map.ts';
export type { MoveState, TrafficWatch } from '../operator/admin/drill.ts';
export { forwardingStandbys } from '../operator/health/facts/traffic.ts';
export { alarmKey } from '../operator/health/judge/alarms.ts';
export { isEstablishedTcp } from '../path/hold.ts';
export type {
  Link,
  Neighbor,
  Network,
  NetworkTables,
  Route,
  RouteQuery,
  RouteResult,
  TakeoverAdditions,
} from '../reach/network.ts';
export { Turns } from '../tasks.ts';
