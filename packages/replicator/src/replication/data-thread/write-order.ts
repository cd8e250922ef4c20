import { TcpState } from '@raftwall/netlink/constants';
import { recordsMax } from './messages/peer-message.ts';
import type { Pending } from './records/pending.ts';

/**
 * Sorts the pending records, the uncommitted flow changes, if they do not fit into one batch. New records come before the backlog, which is
 * left over from earlier writes. Within each of the two, TCP comes before other protocols, because a lost entry ends a TCP connection.
 * Otherwise the records keep their order, so that a close precedes the next use of its NAT port.
 */
export function inWriteOrder(unwritten: Pending[]): Pending[] {
  if (unwritten.length <= recordsMax) return unwritten;
  const newTcp: Pending[] = [];
  const newOthers: Pending[] = [];
  const oldTcp: Pending[] = [];
  const oldOthers: Pending[] = [];
  for (const record of unwritten) {
    const isTcp = record.phase !== TcpState.none;
    if (record.queue === 'backlog') (isTcp ? oldTcp : oldOthers).push(record);
    else (isTcp ? newTcp : newOthers).push(record);
  }
  return newTcp.concat(newOthers, oldTcp, oldOthers);
}
