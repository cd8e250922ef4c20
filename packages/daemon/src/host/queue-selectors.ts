import type { QueueSelector } from '@raftwall/netlink';
import { serviceProtocols } from '@raftwall/netlink/constants';
import { SELECTORS_MAX } from '@raftwall/netlink/internal';
import type { FlowMatch, ReplicationOptions } from '@raftwall/replicator';

const everyFlow: QueueSelector = { protocol: null, ports: null, isQueued: true };

/**
 * The kernel's share of the replication rules: protocols and ports. It queues the first reply of every flow that may be in mode `sync`, and
 * the replicator releases the others at once. Empty if there is no such flow.
 */
export function queueSelectors(options: ReplicationOptions): readonly QueueSelector[] {
  const { rules } = options;
  const isSyncByDefault = options.default === 'sync';
  const lastSync = rules.findLastIndex(({ mode }) => mode === 'sync');
  const selectors: QueueSelector[] = [];
  for (const { match, mode } of isSyncByDefault ? rules : rules.slice(0, lastSync + 1)) {
    const isQueued = mode === 'sync';
    const isExact = match.prefixes.length + match.zones.length + match.marks.length === 0;
    if (isQueued || isExact) selectors.push(...select(match, isQueued));
    // The kernel would get none of them, and to list all would stall the event loop.
    if (selectors.length > SELECTORS_MAX) return [everyFlow];
  }
  return isSyncByDefault ? [...selectors, everyFlow] : selectors;
}

function select({ protocols, ports }: FlowMatch, isQueued: boolean): QueueSelector[] {
  const any = ports.length > 0 ? serviceProtocols : [null];
  return (protocols.length > 0 ? [...new Set(protocols)] : any).flatMap((protocol) =>
    (ports.length > 0 ? ports : [null]).map((range) => ({ protocol, ports: range, isQueued })),
  );
}
