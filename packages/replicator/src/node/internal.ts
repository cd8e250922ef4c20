// For raftwall's own packages. These names may change in any release.

export { allBuckets } from '../log/steering-map.ts';
export { forwardingStandbys } from '../operator/health/facts/traffic.ts';
