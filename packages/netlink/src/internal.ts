// For raftwall's own packages. It may change in any release.

export { writeEvent } from './conntrack/event-encoder.ts';
export {
  hasIpsecPolicies,
  listBaseChains,
  listLinks,
  listTables,
} from './host/inventory.ts';
export { SELECTORS_MAX } from './queue/queue-ruleset.ts';
export { AnswerSocket } from './routing/answer-socket.ts';
export { canLookUp, ForwardingLookup } from './routing/forwarding-lookup.ts';
export type { KernelRoute } from './routing/kernel-route.ts';
export { NeighborSocket } from './routing/neighbor-socket.ts';
export {
  type KernelRule,
  readNeighbors,
  readNextHops,
  readRoutes,
  readRules,
} from './routing/routing-tables.ts';
export { type CountedElement, countedElements } from './sets/element-counters.ts';
export { freeBind } from './socket/free-bind.ts';
export { MessageWriter } from './socket/message-writer.ts';
