import { FlowAttribute, type FlowFields, OperationKind } from '@raftwall/flow-table';
import { TcpState } from '@raftwall/netlink/constants';
import { sameReply } from '../flows/flow-place.ts';
import { isClosingTcp } from '../flows/flow-progress.ts';
import type { PathContext } from './context.ts';
import type { Pending } from './pending-records.ts';

// Releases before 0.3.0 have no generations, so these functions guess them from the NAT and the TCP state.

/** @returns 0 for the connection that the log had before */
export function olderCommitGeneration(
  context: PathContext,
  known: Pending,
  kind: number,
  flow: FlowFields,
): number {
  if (known.isLogged) return kind === OperationKind.create ? known.generation + 1 : 0;
  const isSame =
    flow.attributes & FlowAttribute.reply && sameReply(context.records.read(known), flow);
  const isLateClose =
    kind === OperationKind.update && isClosingTcp(flow) && known.phase <= TcpState.established;
  return isSame && !isLateClose ? known.generation : 0;
}

/** @param isNew whether its sender takes it for a connection that the log lacks */
export function olderRecordGeneration(
  { records, generations }: PathContext,
  known: Pending | undefined,
  flow: FlowFields,
  isNew: boolean,
): number {
  if (known === undefined) return isNew ? generations.next() : 0;
  const isReopened =
    known.entry === 'deleted' || (known.phase > TcpState.established && !isClosingTcp(flow));
  const isOther = isReopened || !sameReply(records.read(known), flow);
  return isNew && isOther ? generations.next(known.generation) : known.generation;
}
