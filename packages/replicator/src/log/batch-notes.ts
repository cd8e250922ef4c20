import { type FlowTable, OperationReader } from '@raftwall/flow-table';
import type { BatchCommand } from './command.ts';

/** What a batch has beside its operations. It changes no replicated state, so members that cannot read it have the same table. */
export class BatchNotes {
  /** The slots of the rows that a program has deleted. */
  readonly revoked = new Set<number>();
  readonly #generations: DataView;
  #at = 0;

  /** Call it before the batch is applied. */
  constructor(
    { generations = new Uint8Array(), revoked }: Partial<BatchCommand>,
    table: FlowTable,
  ) {
    this.#generations = new DataView(
      generations.buffer,
      generations.byteOffset,
      generations.length,
    );
    for (const reader = revoked && new OperationReader(revoked); reader?.next(); )
      this.revoked.add(table.find(reader.fields));
  }

  /** Of the batch's next create; 0 if it is not known. */
  nextGeneration(): number {
    this.#at += 8;
    return this.#at > this.#generations.byteLength
      ? 0
      : this.#generations.getFloat64(this.#at - 8, true);
  }
}
