import { type FlowTable, OperationReader } from '@raftwall/flow-table';

/** What a batch has beside its operations. It changes no replicated state, so members that cannot read it have the same table. */
export class BatchNotes {
  /** The slots of the rows that a program has deleted. */
  readonly revoked = new Set<number>();
  readonly #generations: DataView;
  #at = 0;

  constructor({ buffer, byteOffset, length }: Uint8Array = new Uint8Array()) {
    this.#generations = new DataView(buffer, byteOffset, length);
  }

  /** Call it before the batch is applied. */
  findRevoked(deletes: Uint8Array, table: FlowTable): void {
    for (const reader = new OperationReader(deletes); reader.next(); )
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
