// For raftwall's own packages. It may change in any release.
export { hasIpsecPolicies, listBaseChains, listLinks } from './host/inventory.ts';
export { freeBind } from './socket/free-bind.ts';
