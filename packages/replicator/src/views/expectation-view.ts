import type { ExpectationFields } from '@raftwall/flow-table';
import { AF_INET, expectationFlagNames } from '@raftwall/netlink/constants';
import type { ExpectationView } from './admin-port.ts';
import { protocolName, viewTuple } from './flow-view.ts';

/** An expectation as people and scripts read it. `node` is the node whose kernel is the truth. */
export function viewExpectation(it: ExpectationFields, node: string | null): ExpectationView {
  const { master } = it;
  const tuple = { family: master.family, protocol: it.protocol };
  return {
    family: master.family === AF_INET ? 'ipv4' : 'ipv6',
    protocol: protocolName(it.protocol),
    zone: master.zone,
    expected: viewTuple(tuple, it.source, it.destination, it.l4),
    mask: viewTuple(tuple, it.maskSource, it.maskDestination, it.maskL4),
    master: {
      protocol: protocolName(master.protocol),
      ...viewTuple(master, master.originalSource, master.originalDestination, master.originalL4),
    },
    helper: it.helper === '' ? null : it.helper,
    class: it.policy,
    flags: expectationFlagNames.filter((_, bit) => (it.flags & (1 << bit)) !== 0),
    timeoutSeconds: it.timeoutSeconds,
    node,
  };
}
