// For raftwall's own packages. It may change in any release.
export { freeBind } from './socket/free-bind.ts';
