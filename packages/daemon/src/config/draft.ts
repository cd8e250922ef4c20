import { apiFields } from './api-options.ts';
import { captureFields } from './capture-options.ts';
import { clusterFields } from './cluster-options.ts';
import { comparisonFields } from './comparison-options.ts';
import { failoverFields } from './failover-options.ts';
import { type Draft, defaulted, mapping, optional, required } from './field.ts';
import { kernelFields } from './kernel-options.ts';
import { logFields, nodeFields, peersFields } from './node-options.ts';
import { replicationFields } from './replication-options.ts';
import { routingFields } from './routing-options.ts';
import { rulesFields } from './rules-options.ts';
import { setList } from './set-options.ts';
import { steeringFields } from './steering-options.ts';
import { vrrpFields } from './vrrp-options.ts';

/** The sections of the file, in the order of the reference. */
export const configFields = {
  cluster: required(
    'Settings of the cluster. Except for `members` and `pathChecks`, they must be equal on all members.',
    mapping(clusterFields),
  ),
  node: defaulted('Settings of this node.', mapping(nodeFields), {}),
  peers: required(
    'Links between the members: `secretFile`, `tls` or `insecure: true`.',
    mapping(peersFields),
  ),
  api: defaulted('The admin API.', mapping(apiFields), {}),
  vrrp: optional(
    'The connection to keepalived. Without this section, the Raft leader is the active node.',
    mapping(vrrpFields),
  ),
  routing: optional(
    'For BIRD or FRR. With this section, raftwalld signals its state to a [routing daemon](../operations/routed-clusters.md#routing-daemons).',
    mapping(routingFields),
  ),
  failover: optional(
    'Instead of `vrrp`: [another failover manager](../operations/failover-managers.md) moves the traffic.',
    mapping(failoverFields),
  ),
  steering: optional(
    'For active-active clusters. With this section, the firewalls [steer](../operations/routed-clusters.md#steering) both directions of a flow to one of them.',
    mapping(steeringFields),
  ),
  capture: defaulted('Which flows are replicated, and when.', mapping(captureFields), {}),
  replication: defaulted(
    'Whether a flow is replicated at once, before its first reply passes, later or never: see [replication modes](../operations/replication-modes.md). It should be equal on all firewalls.',
    mapping(replicationFields),
    {},
  ),
  sets: optional('The [sets](../operations/sets.md) whose elements are replicated.', setList),
  rules: optional('[One ruleset](../operations/rules.md) for all firewalls.', mapping(rulesFields)),
  kernel: defaulted("This node's kernel.", mapping(kernelFields), {}),
  comparison: defaulted(
    'The [comparison of the firewalls](../operations/differences.md).',
    mapping(comparisonFields),
    {},
  ),
  log: defaulted('The log on stderr.', mapping(logFields), {}),
};

/** What could be read of a file; a key that had a fault is missing. */
export type DraftConfig = Draft<typeof configFields>;

/** What could be read of `vrrp`. */
export type DraftVrrp = Draft<typeof vrrpFields>;
