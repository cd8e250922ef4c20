import {
  type FlowFields,
  FlowRecord,
  type FlowTable,
  OperationKind,
  OperationReader,
} from '@raftwall/flow-table';
import { type Entry, EntryType, type LogReader } from 'raft-ts';
import { CommandKind, decodeCommand } from '../../cluster/log/command.ts';
import { sameReply } from '../flows/flow-place.ts';
import { isClosingTcp } from '../flows/flow-progress.ts';

/**
 * The newest entries of the log cannot be applied without a quorum, because they may never be committed. A close or a delete among them
 * has happened all the same.
 *
 * @returns the slots of the rows that the entries after `appliedIndex` end
 * @throws {Error} If an entry is damaged.
 */
export function storedEnds(log: LogReader, appliedIndex: number, table: FlowTable): Set<number> {
  const [slots, row] = [new Set<number>(), new FlowRecord()];
  for (let index = appliedIndex + 1; log.term(index) !== undefined; index += 1) {
    const reader = operationsOf(log.entries(index, index + 1, 0)[0]!);
    while (reader?.next()) {
      const slot = reader.kind < OperationKind.expect ? table.find(reader.fields) : -1;
      if (slot < 0) continue;
      table.read(slot, row);
      if (ends(reader.kind, reader.fields, row)) slots.add(slot);
    }
  }
  return slots;
}

function operationsOf({ type, data }: Entry): OperationReader | null {
  const command = type === EntryType.normal ? decodeCommand(data) : null;
  return command?.kind === CommandKind.batch ? new OperationReader(command.operations) : null;
}

function ends(kind: OperationKind, operation: FlowFields, row: FlowFields): boolean {
  const isNextUse = kind === OperationKind.create && !sameReply(operation, row);
  return kind === OperationKind.delete || isNextUse || isClosingTcp(operation);
}
