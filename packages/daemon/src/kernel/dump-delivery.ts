import { type FlowFields, OperationReader, OperationWriter } from '@raftwall/flow-table';
import type { KernelEntryCursor, PageReader } from '@raftwall/replicator';

/** Some four hundred flows. */
const pageBytesMax = 16 * 1024;

interface PackedPage {
  readonly bytes: Uint8Array;
  readonly writtenAtMs: number;
}

/**
 * Hands the pages of a dump to their reader as they come. What comes while that is busy is kept packed: the kernel is not
 * made to wait for the log.
 */
export class DumpDelivery {
  readonly #onPage: PageReader;
  readonly #writer = new OperationWriter({ byteLengthMax: pageBytesMax });
  #writtenAtMs = 0;
  readonly #packed: PackedPage[] = [];
  /** Until the reader has had everything that waits for it; null when nothing does. */
  #busy: Promise<void> | null = null;

  constructor(onPage: PageReader) {
    this.#onPage = onPage;
  }

  /** The entries of `page` may change when this has returned. */
  take(page: KernelEntryCursor): void {
    if (this.#busy !== null) {
      this.#pack(page);
      return;
    }
    const reading = this.#onPage(page);
    if (reading === undefined) return;
    this.#busy = reading.then(() => this.#deliverPacked());
    this.#busy.catch(() => 'is thrown by `done`');
  }

  /** Resolves when the reader has had everything. @throws What the reader has thrown meanwhile. */
  async done(): Promise<void> {
    await this.#busy;
  }

  /** The dump broke off: what the reader has not had yet may be over by the time of the next one. */
  abandon(): void {
    this.#packed.length = 0;
    this.#writer.reset();
  }

  #pack(page: KernelEntryCursor): void {
    while (page.next()) {
      if (!this.#writer.hasRoom) this.#finishPage();
      if (this.#writer.count === 0) this.#writtenAtMs = performance.now();
      this.#writer.create(page.entry);
    }
  }

  #finishPage(): void {
    this.#packed.push({ bytes: this.#writer.finish(), writtenAtMs: this.#writtenAtMs });
    this.#writer.reset();
  }

  async #deliverPacked(): Promise<void> {
    for (;;) {
      // Others have their turn of the loop.
      await new Promise((resolve) => setImmediate(resolve));
      if (this.#packed.length === 0 && this.#writer.count > 0) this.#finishPage();
      const page = this.#packed.shift();
      if (page === undefined) break;
      await this.#onPage(new PackedEntries(page));
    }
    this.#busy = null;
  }
}

/** Reads entries with what they have left of their time by now. */
class PackedEntries implements KernelEntryCursor {
  readonly #reader: OperationReader;
  readonly #ageSeconds: number;

  constructor({ bytes, writtenAtMs }: PackedPage) {
    this.#reader = new OperationReader(bytes);
    this.#ageSeconds = Math.round((performance.now() - writtenAtMs) / 1000);
  }

  get entry(): FlowFields {
    return this.#reader.fields;
  }

  next(): boolean {
    if (!this.#reader.next()) return false;
    const { entry } = this;
    entry.timeoutSeconds = Math.max(0, entry.timeoutSeconds - this.#ageSeconds);
    return true;
  }
}
