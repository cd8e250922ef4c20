import { PacketQueue, type QueuedPacket } from '@raftwall/netlink';
import type { ArrivalQueue, HeldReply } from '@raftwall/replicator';

type Kind = QueuedPacket['kind'];

/** The NFQUEUE socket on the calling thread. The main thread keeps the rules that fill it. */
export class ThreadQueue {
  #queue: PacketQueue | null = null;
  readonly #listeners = new Map<Kind, (packets: readonly HeldReply[]) => void>();

  /** @returns the queue's number @throws {NetlinkError} If none can be bound. */
  open(namespace: string | undefined, onFailure: (error: Error) => void): number {
    this.#queue ??= new PacketQueue(
      { namespace, inline: true },
      { onPackets: (packets) => this.#onPackets(packets), onFailure },
    );
    return this.#queue.number;
  }

  /** Packets of a kind pass until it has a listener. */
  portOf(kind: Kind): ArrivalQueue {
    return {
      listen: (listener) => void this.#listeners.set(kind, listener),
      release: (ids) => this.#queue?.accept(ids),
      drop: (ids) => this.#queue?.drop(ids),
    };
  }

  /** The kernel drops the packets that are still held. */
  close(): void {
    void this.#queue?.stop();
  }

  #onPackets(packets: readonly QueuedPacket[]): void {
    const passing = packets.filter(({ kind, key }) => key === null || !this.#listeners.has(kind));
    if (passing.length > 0) this.#queue?.accept(passing.map(({ id }) => id));
    for (const [kind, listener] of this.#listeners) {
      const held = packets.filter(
        (it): it is QueuedPacket & HeldReply => it.kind === kind && it.key !== null,
      );
      if (held.length > 0) listener(held);
    }
  }
}
