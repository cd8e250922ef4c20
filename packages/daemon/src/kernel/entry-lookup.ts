import type { FlowFields } from '@raftwall/flow-table';
import { CommandBatch, CommandChannel, type ConntrackEntry } from '@raftwall/netlink';

/** Their answers fit the socket's buffer. */
const lookupsPerBatch = 128;

/** Finds the ids of conntrack entries by their tuples, on a thread of its own. */
export class EntryLookup {
  readonly #batch = new CommandBatch();
  readonly #channel: CommandChannel;

  constructor(place: { readonly namespace?: string }) {
    // After a failure of the thread, each lookup rejects.
    this.#channel = new CommandChannel(place, { onFailure: () => undefined, metrics: null });
  }

  /** One call at a time. @returns null for a flow that the kernel has not reported */
  async idsOf(flows: readonly FlowFields[]): Promise<(number | null)[]> {
    const ids: (number | null)[] = flows.map(() => null);
    for (let start = 0; start < flows.length; start += lookupsPerBatch) {
      this.#batch.reset();
      for (const flow of flows.slice(start, start + lookupsPerBatch))
        this.#batch.get(flow as ConntrackEntry);
      const { firstSequence } = this.#batch;
      await this.#channel.execute(this.#batch, (cursor) => {
        while (cursor.next())
          ids[start + ((cursor.sequence - firstSequence) >>> 0)] = cursor.entry.id;
      });
    }
    return ids;
  }

  stop(): Promise<void> {
    return this.#channel.stop();
  }
}
