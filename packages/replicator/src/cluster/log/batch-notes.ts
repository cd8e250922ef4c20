import { type FlowKeyFields, FlowKeyProbe, OperationReader } from '@raftwall/flow-table';

const probe = new FlowKeyProbe();

/** What a batch has beside its operations. It changes no replicated state, so members that cannot read it have the same table. */
export class BatchNotes {
  /** The keys of the flows that a program has deleted. The same batch may create their rows. */
  readonly #revoked = new Set<string>();
  readonly #generations: DataView;
  #at = 0;

  constructor({ buffer, byteOffset, length }: Uint8Array = new Uint8Array(), revoked?: Uint8Array) {
    this.#generations = new DataView(buffer, byteOffset, length);
    if (revoked === undefined) return;
    for (const reader = new OperationReader(revoked); reader.next(); )
      this.#revoked.add(probe.set(reader.fields).text());
  }

  /** Whether a program has caused this delete. Call it once for each. */
  takeRevoked(flow: FlowKeyFields): boolean {
    return this.#revoked.size > 0 && this.#revoked.delete(probe.set(flow).text());
  }

  /** Of the batch's next create; 0 if it is not known. */
  nextGeneration(): number {
    this.#at += 8;
    return this.#at > this.#generations.byteLength
      ? 0
      : this.#generations.getFloat64(this.#at - 8, true);
  }
}
