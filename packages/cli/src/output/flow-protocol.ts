import type { FlowView } from '@raftwall/admin-api/client';
import { protocolNames } from '@raftwall/netlink/constants';

/** Protocols that libnetfilter_conntrack has names for, with their IP protocol numbers. */
const NUMBERS: Readonly<Record<string, number>> = Object.fromEntries(
  Object.entries(protocolNames).map(([number, name]) => [name, Number(number)]),
);

/** Name and number of a flow's protocol; protocols without a name are `unknown`, as in conntrack(8). */
export function protocolOf({ protocol }: Pick<FlowView, 'protocol'>): {
  name: string;
  number: number;
} {
  const number = NUMBERS[protocol];
  if (number !== undefined) return { name: protocol, number };
  return { name: 'unknown', number: Number(protocol) };
}
