import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { formats, type PeerCalls, topic } from '@raftwall/replicator';
import { askClockOffset } from './clock-offset.ts';
import type { EventStore } from './event-store.ts';
import { type EventCopy, isEventCopy, type StoredEvent } from './stored-event.ts';

/** The events that a member has yet to confirm. */
interface Outbox {
  /** Recorded or changed since it became reachable, by id. They go first. */
  readonly news: Map<string, StoredEvent>;
  /** What this node had stored by then, oldest first. */
  readonly backlog: StoredEvent[];
  /** The run of that member which has confirmed the others; null before the first. */
  run: string | null;
  isSending: boolean;
  retryMs: number;
  /** Monotonic. */
  dueAtMs: number;
}

interface Batch {
  readonly from: string;
  /** Of the sender. It differs after each start. */
  readonly run: string;
  /** One with a `reading` has its time by the clock of the receiver. */
  readonly copies: readonly EventCopy[];
}

/** The answer is the run of the receiver. */
const timelineCopies = topic<Batch, string>(
  'timeline-copies',
  { encode: JSON.stringify, decode: decodeBatch },
  formats.text,
);

/** The batches share the member link with the flows. */
const batch = { bytesMax: 64 * 1024, pauseMs: 100 } as const;
/** A member that is starting has no answer yet. */
const retryMs = { min: 250, max: 30_000 } as const;
const newsMax = 1_000;

/**
 * Sends each event to the other members at once, so that it outlives this firewall. It needs no quorum.
 * A member that starts or becomes reachable gets all stored events, because it may have missed some, or be a blank replacement.
 */
export class EventSharing {
  readonly #store: EventStore;
  readonly #calls: PeerCalls;
  readonly #run = randomUUID();
  /** By reachable member. */
  readonly #outboxes = new Map<string, Outbox>();

  constructor(store: EventStore, calls: PeerCalls) {
    this.#store = store;
    this.#calls = calls;
    calls.serve(timelineCopies, ({ from, run, copies }) => {
      for (const copy of copies) store.keepCopy(copy);
      this.#noteRun(from, run);
      return this.#run;
    });
    store.onAdd((event) => this.#onAdd(event));
  }

  /** Call it regularly. @param reachable the other members that are */
  check(reachable: readonly string[]): void {
    for (const id of this.#outboxes.keys()) if (!reachable.includes(id)) this.#outboxes.delete(id);
    for (const id of reachable) {
      const outbox = this.#outboxes.get(id) ?? this.#fullOutbox();
      this.#outboxes.set(id, outbox);
      void this.#drain(id, outbox);
    }
  }

  stop(): void {
    this.#outboxes.clear();
  }

  /** Every member has the events of the log already. */
  #fullOutbox(): Outbox {
    const own = this.#store.recent().filter(({ isCopy }) => !isCopy);
    const backlog = [...own, ...this.#store.copies()].sort((a, b) => a.atMs - b.atMs);
    return {
      news: new Map(),
      backlog,
      run: null,
      isSending: false,
      retryMs: retryMs.min,
      dueAtMs: 0,
    };
  }

  /** A member can reboot faster than it counts as unreachable. The next check then starts over. */
  #noteRun(id: string, run: string): void {
    const outbox = this.#outboxes.get(id);
    if (outbox === undefined) return;
    outbox.run ??= run;
    outbox.dueAtMs = 0;
    if (outbox.run !== run) this.#outboxes.delete(id);
  }

  #onAdd(event: StoredEvent): void {
    if (event.isCopy) return;
    for (const [id, outbox] of this.#outboxes) {
      outbox.news.set(event.id, event);
      // The next check starts over.
      if (outbox.news.size > newsMax) this.#outboxes.delete(id);
      else void this.#drain(id, outbox);
    }
  }

  async #drain(id: string, outbox: Outbox): Promise<void> {
    if (outbox.isSending || performance.now() < outbox.dueAtMs) return;
    outbox.isSending = true;
    while (this.#outboxes.get(id) === outbox && outbox.news.size + outbox.backlog.length > 0) {
      if (!(await this.#sendBatch(id, outbox))) {
        outbox.dueAtMs = performance.now() + outbox.retryMs;
        outbox.retryMs = Math.min(2 * outbox.retryMs, retryMs.max);
        break;
      }
      outbox.retryMs = retryMs.min;
      await sleep(batch.pauseMs, null, { ref: false });
    }
    outbox.isSending = false;
  }

  /** @returns whether the member has confirmed it */
  async #sendBatch(id: string, { news, backlog }: Outbox): Promise<boolean> {
    const offsetMs = await askClockOffset(this.#calls, id, () => Date.now());
    if (offsetMs === null) return false;
    this.#store.checkClock();
    const isNews = news.size > 0;
    const events = firstBatch(isNews ? news.values() : backlog);
    const copies = events.map((it) => this.#store.copyFor(it, offsetMs));
    const run = await this.#calls.ask(id, timelineCopies, {
      from: this.#store.node,
      run: this.#run,
      copies,
    });
    if (run === null) return false;
    this.#noteRun(id, run);
    if (!isNews) backlog.splice(0, events.length);
    for (const event of events) if (news.get(event.id) === event) news.delete(event.id);
    return true;
  }
}

function decodeBatch(text: string): Batch {
  const { from, run, copies } = JSON.parse(text) as Batch;
  return { from: String(from), run: String(run), copies: copies.filter(isEventCopy) };
}

function firstBatch(events: Iterable<StoredEvent>): StoredEvent[] {
  const first: StoredEvent[] = [];
  let bytes = 0;
  for (const event of events) {
    if (bytes >= batch.bytesMax) break;
    first.push(event);
    bytes += Buffer.byteLength(JSON.stringify(event));
  }
  return first;
}
