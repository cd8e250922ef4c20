import type { QueueSelector } from '@raftwall/netlink';
import { serviceProtocols } from '@raftwall/netlink/constants';
import type { FlowMatch, ReplicationOptions } from '@raftwall/replicator';

/**
 * The kernel's share of the replication rules: protocols and ports. It queues the first reply of every flow that may be in mode `sync`, and
 * the replicator releases the others at once. Empty if there is no such flow.
 */
export function queueSelectors(options: ReplicationOptions): readonly QueueSelector[] {
  const selectors = options.rules.flatMap(({ match, mode }) => {
    const isQueued = mode === 'sync';
    const isExact = match.prefixes.length + match.zones.length + match.marks.length === 0;
    return isQueued || isExact ? select(match, isQueued) : [];
  });
  if (options.default === 'sync') selectors.push({ protocol: null, ports: null, isQueued: true });
  return selectors.slice(0, selectors.findLastIndex(({ isQueued }) => isQueued) + 1);
}

function select({ protocols, ports }: FlowMatch, isQueued: boolean): QueueSelector[] {
  const any = ports.length > 0 ? serviceProtocols : [null];
  return (protocols.length > 0 ? [...new Set(protocols)] : any).flatMap((protocol) =>
    (ports.length > 0 ? ports : [null]).map((range) => ({ protocol, ports: range, isQueued })),
  );
}
