import type { HeldReply, ReplyQueue } from '../src/base/ports.ts';
import { copyOfFlow } from '../src/replication/flows/packed-flows.ts';
import type { Entry, HoldReply } from './conntrack-model.ts';
import type { Host } from './sim-host.ts';
import type { SimProcess } from './sim-process.ts';

/** The kernel's queue is full so often. */
const overflowChance = 0.02;

/** One daemon's NFQUEUE. Its packets are dropped with the daemon. While the daemon is frozen, its rules expire at some time. */
export class SimReplyQueue implements ReplyQueue {
  readonly #host: Host;
  readonly #process: SimProcess;
  readonly #packets = new Map<number, { entry: Entry; sinceMs: number; pass: () => void }>();
  #lastId = 0;

  constructor(host: Host, process: SimProcess) {
    this.#host = host;
    this.#process = process;
  }

  listen(onReplies: (replies: readonly HeldReply[]) => void): void {
    const { conntrack, world } = this.#host;
    const process = this.#process;
    const hold: HoldReply = (entry, pass) => {
      const isExpired = !process.isAlive || (!process.isRunning && world.random.chance(0.5));
      if (isExpired || world.random.chance(overflowChance)) return false;
      const id = ++this.#lastId;
      this.#packets.set(id, { entry, sinceMs: world.nowMs, pass });
      const key = copyOfFlow(entry.flow);
      process.setTimer(world.random.between(0, 1), () => onReplies([{ id, key }]));
      return true;
    };
    conntrack.holdReply = hold;
  }

  /** The observer learns of a log entry after the replicator does. */
  release(ids: readonly number[]): void {
    queueMicrotask(() => this.#pass(ids));
  }

  #pass(ids: readonly number[]): void {
    const { conntrack, observer, world } = this.#host;
    for (const id of ids) {
      const packet = this.#packets.get(id);
      if (!this.#packets.delete(id)) world.fail(`sync: packet ${id} is released twice`);
      if (!this.#process.isAlive || !packet || !conntrack.entries.has(packet.entry)) continue;
      observer.onReleased(this.#host, packet.entry, world.nowMs - packet.sinceMs);
      packet.pass();
    }
  }
}
