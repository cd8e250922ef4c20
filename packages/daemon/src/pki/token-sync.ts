import { RefusalError } from '@raftwall/replicator';
import { messageOf } from '../runtime/failure-text.ts';
import type { EnrollmentContext } from './context.ts';
import type { TokenStore } from './token-store.ts';

/** Copies token records from the log to this node's store, and back. */
export class TokenSync {
  readonly #context: EnrollmentContext;
  readonly #store: TokenStore;
  /** Of the log's records, when they were last copied. */
  #readRevision = 0;
  #reading: Promise<void> = Promise.resolve();
  /** Of the store, when the log last had all its records. */
  #committedRevision = 0;
  #isCommitting = false;

  constructor(context: EnrollmentContext, store: TokenStore) {
    this.#context = context;
    this.#store = store;
  }

  /** Does nothing while both sides are unchanged. */
  poll(): void {
    void this.#read();
    if (this.#isCommitting || this.#store.records.revision === this.#committedRevision) return;
    if (this.#context.node.status().quorum) void this.#commit();
  }

  /** @returns Whether the store has every record that was committed before the call. It needs a quorum. */
  async tryCatchUp(): Promise<boolean> {
    const isCurrent = await this.#context.node.barrier().then(
      () => true,
      () => false,
    );
    await this.#read();
    return isCurrent;
  }

  /** @throws {RefusalError} If `tryCatchUp` fails; `next` ends its message. */
  async catchUp(next: string): Promise<void> {
    if (await this.tryCatchUp()) return;
    const { id } = this.#context.config().node;
    throw new RefusalError(
      'no-quorum',
      `${id} cannot check for revoked access: it has no quorum, or has not caught up. ${next}`,
    );
  }

  #read(): Promise<void> {
    const { tokenLog, logger } = this.#context;
    if (tokenLog.applied.revision !== this.#readRevision) {
      this.#readRevision = tokenLog.applied.revision;
      this.#reading = this.#store
        .merge(tokenLog.applied.all())
        .catch((error) => logger.error(`Could not store the tokens: ${messageOf(error)}`));
    }
    return this.#reading;
  }

  async #commit(): Promise<void> {
    const { records } = this.#store;
    this.#isCommitting = true;
    // A node that is replaying its log would propose its old records again.
    let isDone = await this.tryCatchUp();
    const { revision } = records;
    for (const record of records.all()) isDone &&= await this.#context.tokenLog.commit(record);
    if (isDone) this.#committedRevision = revision;
    this.#isCommitting = false;
  }
}
