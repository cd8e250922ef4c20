import type { FlowFields } from '@raftwall/flow-table';
import { AF_INET, portProtocols, protocolNames } from '@raftwall/netlink/constants';
import { formatAddress } from '../../base/address.ts';

/** For messages: `tcp 192.0.2.1:40000 to 198.51.100.7:443`. */
export function flowText(flow: FlowFields): string {
  const { family, protocol, originalL4 } = flow;
  const end = (bytes: Uint8Array, port: number): string => {
    const address = formatAddress(family, bytes);
    if (!portProtocols.has(protocol)) return address;
    return family === AF_INET ? `${address}:${port}` : `[${address}]:${port}`;
  };
  const source = end(flow.originalSource, originalL4 >>> 16);
  const destination = end(flow.originalDestination, originalL4 & 0xffff);
  return `${protocolNames[protocol] ?? protocol} ${source} to ${destination}`;
}
