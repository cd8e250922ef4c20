import { type FlowKeyFields, FlowKeyProbe } from '@raftwall/flow-table';
import type { ArrivalQueue, Clock, HeldReply, ReplyQueue } from '../../base/ports.ts';
import { Alarm } from '../../base/tasks.ts';

/** The held packets of one tuple. */
export interface Held {
  readonly name: string;
  readonly key: FlowKeyFields;
  readonly packets: number[];
  deadlineMs: number;
  isDecided: boolean;
}

/**
 * If the deadline's timer is this late, the thread has been stalled. The packets are then held this much longer, once, because the other
 * firewalls' answers that would release them may have arrived and be unread.
 */
const stalledMs = 50;

/**
 * Holds the packets of one kernel queue, by tuple, until the caller releases or drops them, or their deadline comes. The queue limits their
 * number.
 */
export class PacketGate {
  readonly #queue: ReplyQueue & Partial<ArrivalQueue>;
  readonly #clock: Clock;
  readonly #onLate: (late: readonly Held[]) => void;
  readonly #alarm: Alarm;
  readonly #probe = new FlowKeyProbe();
  readonly #held = new Map<string, Held>();
  #isStopped = false;
  #wasStalled = false;

  /** @param onLate gets the tuples whose deadline has come, before their packets pass */
  constructor(queue: ReplyQueue, clock: Clock, onLate: (late: readonly Held[]) => void) {
    this.#queue = queue;
    this.#clock = clock;
    this.#onLate = onLate;
    this.#alarm = new Alarm(clock, () => this.#releaseLate());
  }

  /** @param onHeld gets the tuples of newly queued packets, except the tuples that already had a held packet */
  listen(waitMs: () => number, onHeld: (added: readonly Held[]) => void): void {
    this.#queue.listen((packets) => {
      const added = this.#add(packets);
      this.limit(added, waitMs());
      if (this.#isStopped) this.release(added);
      else if (added.length > 0) onHeld(added);
    });
  }

  /** Brings the deadline of these tuples forward to `waitMs` from now, unless it is earlier already. */
  limit(tuples: readonly Held[], waitMs: number): void {
    const deadlineMs = this.#clock.nowMs() + waitMs;
    for (const held of tuples) held.deadlineMs = Math.min(held.deadlineMs, deadlineMs);
    if (tuples.length > 0) this.#alarm.set(deadlineMs);
  }

  release(tuples: readonly Held[]): void {
    const packets = this.#take(tuples);
    if (packets.length > 0) this.#queue.release(packets);
  }

  drop(tuples: readonly Held[]): void {
    const packets = this.#take(tuples);
    if (packets.length > 0) this.#queue.drop!(packets);
  }

  stop(): void {
    this.#isStopped = true;
    this.#alarm.stop();
    this.release([...this.#held.values()]);
  }

  #add(packets: readonly HeldReply[]): readonly Held[] {
    const added: Held[] = [];
    for (const { id, key } of packets) {
      const name = this.#probe.set(key).text();
      let held = this.#held.get(name);
      if (held === undefined) {
        held = { name, key, packets: [], deadlineMs: Number.POSITIVE_INFINITY, isDecided: false };
        this.#held.set(name, held);
        added.push(held);
      }
      held.packets.push(id);
    }
    return added;
  }

  #take(tuples: readonly Held[]): readonly number[] {
    const packets: number[] = [];
    for (const held of tuples) {
      if (held.isDecided) continue;
      held.isDecided = true;
      this.#held.delete(held.name);
      for (const id of held.packets) packets.push(id);
    }
    return packets;
  }

  #releaseLate(): void {
    const nowMs = this.#clock.nowMs();
    const late: Held[] = [];
    const all = [...this.#held.values()];
    this.#wasStalled = !this.#wasStalled && all.some((it) => nowMs - it.deadlineMs >= stalledMs);
    for (const held of all) {
      if (this.#wasStalled) held.deadlineMs = Math.max(held.deadlineMs, nowMs + stalledMs);
      if (held.deadlineMs > nowMs) this.#alarm.set(held.deadlineMs);
      else late.push(held);
    }
    if (late.length > 0) this.#onLate(late);
    this.release(late);
  }
}
