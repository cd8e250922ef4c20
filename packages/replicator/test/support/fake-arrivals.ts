import type { FlowFields } from '@raftwall/flow-table';
import type { ArrivalQueue, HeldReply } from '../../src/base/ports.ts';
import { replyKeyOf } from '../../src/replication/flows/flow-place.ts';

/** A queue of packets that conntrack has not seen yet. */
export class FakeArrivals implements ArrivalQueue {
  readonly released: number[] = [];
  readonly dropped: number[] = [];
  #onPackets: (packets: readonly HeldReply[]) => void = () => {};
  #lastId = 0;

  listen(onPackets: (packets: readonly HeldReply[]) => void): void {
    this.#onPackets = onPackets;
  }

  release(ids: readonly number[]): void {
    this.released.push(...ids);
  }

  drop(ids: readonly number[]): void {
    this.dropped.push(...ids);
  }

  /** Queues a packet from the flow's server. @returns its id */
  holdReplyTo(flow: FlowFields): number {
    this.#onPackets([{ id: ++this.#lastId, key: replyKeyOf(flow) }]);
    return this.#lastId;
  }
}
