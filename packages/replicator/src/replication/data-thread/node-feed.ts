import type { ExpectationFields, FlowFields } from '@raftwall/flow-table';
import { rareGatherMs } from '../../base/options.ts';
import type { Clock } from '../../base/ports.ts';
import { Alarm } from '../../base/tasks.ts';
import {
  DataCounts,
  eventsPerReceipt,
  type FromDataThread,
  portIdFactor,
} from './messages/channel.ts';
import { RecordWriter } from './messages/record-list.ts';
import type { PendingRecords } from './records/pending-records.ts';
import { YoungConnections } from './young-connections.ts';

interface FeedPorts {
  readonly clock: Clock;
  readonly post: (message: FromDataThread) => void;
}

/** Events are gathered for this long, because waking the main thread costs more than handling a hundred events. */
const gatherMs = 25;
const countsMs = 250;
/** The most messages that may wait for the main thread. Further events are lost, as in an overrun of the event socket. */
const unreadMax = 16 * eventsPerReceipt;

/** Passes events and counters to the main thread, in order with all other messages. */
export class NodeFeed {
  counts = new DataCounts();
  /** Whether a resync is running. It needs an `ahead` event for each entry with uncommitted changes, so that it does not undo them. */
  isWatched = false;
  hasUnreported = false;
  /** Whether routine events, such as the steps of a close on the active node, may be gathered for the longer `rareGatherMs`. */
  isRelaxed = false;
  /**
   * How often events were lost. The daemon's start counts as the first loss. The main thread keeps the same count. After a resync, it
   * reports in `GroupSettings.resyncedLosses` how many of the losses are repaired.
   */
  losses = 1;
  /** Until this time, events are passed on at once and not gathered. */
  promptUntilMs = Number.NEGATIVE_INFINITY;
  readonly young: YoungConnections;
  readonly #ports: FeedPorts;
  readonly #gathers: boolean;
  readonly #recordsMax: number;
  readonly #records = new RecordWriter();
  readonly #alarm: Alarm;
  #sentAtMs = Number.NEGATIVE_INFINITY;
  #eventsSentAtMs = Number.NEGATIVE_INFINITY;
  /** Whether all the waiting events are routine. */
  #isRoutine = true;
  #isUrgent = false;
  #unread = 0;
  #hasLost = false;

  constructor(ports: FeedPorts, pending: PendingRecords, gathers: boolean, batchSize: number) {
    this.young = new YoungConnections((record) => {
      pending.writeEvent(this.#records, record);
      this.#flushIfFull();
    });
    this.#ports = ports;
    this.#gathers = gathers;
    this.#recordsMax = Math.min(1_000, batchSize);
    this.#alarm = new Alarm(ports.clock, () => this.flush());
  }

  /**
   * Adds an event of the kernel. If a connection with the same key still waits in `young`, the caller must release that connection first,
   * so that the main thread gets the two in order. The event counts as routine, unless the caller also calls `shorten`.
   */
  addKernelEvent(kind: number, flow: FlowFields, value: number, portId: number): void {
    this.#records.add(flow, kind + portId * portIdFactor, value);
    this.#flushIfFull();
  }

  /**
   * Adds an event of the data thread itself. The event may concern any of the new connections that wait in `young`, so they are all passed
   * on first.
   */
  add(kind: number, flow: FlowFields, value = 0): void {
    this.young.releaseAll();
    this.#records.add(flow, kind, value);
    this.shorten();
    this.#flushIfFull();
  }

  addExpectation(kind: number, expectation: ExpectationFields): void {
    this.young.releaseAll();
    this.#records.addExpectation(expectation, kind);
    this.expedite();
  }

  /** Call it for an event that is not routine. The waiting events are then gathered only for `gatherMs`. */
  shorten(): void {
    this.#isRoutine = false;
  }

  /**
   * Makes the next `check` pass the waiting events on at once. Use it, for example, for a change that reaches the standbys only by the log.
   */
  expedite(): void {
    this.#sentAtMs = this.#eventsSentAtMs = Number.NEGATIVE_INFINITY;
  }

  /** Passes all events on now, and has the main thread commit them at once, because a held packet or a standby waits for that commit. */
  urge(): void {
    this.young.releaseAll();
    this.#isUrgent = true;
    this.flush();
  }

  /** Passes the waiting events and counters on if they are due, and otherwise sets a timer. Call it after each batch of work. */
  check(nowMs: number): void {
    if (this.#gathers && nowMs >= this.promptUntilMs) this.young.releaseDue(nowMs);
    else this.young.releaseAll();
    const hasEvents = this.#records.count > 0;
    const eventsMs = this.isRelaxed && this.#isRoutine ? rareGatherMs : gatherMs;
    const dueMs = hasEvents ? this.#eventsSentAtMs + eventsMs : this.#sentAtMs + countsMs;
    const isPrompt = !this.#gathers || (hasEvents && nowMs < this.promptUntilMs);
    if (isPrompt || nowMs >= dueMs) this.flush();
    else this.#alarm.set(dueMs);
  }

  noteLoss(times: number): void {
    this.losses += 1;
    this.post({ kind: 'overrun', times });
  }

  post(message: FromDataThread): void {
    this.young.releaseAll();
    if (this.#records.count > 0) this.flush();
    this.#ports.post(message);
  }

  /** The main thread has handled `eventsPerReceipt` more messages. @returns whether events were being dropped, and no longer have to be */
  onReceipt(): boolean {
    this.#unread -= eventsPerReceipt;
    const hasEnded = this.#hasLost && this.#unread < 2 * eventsPerReceipt;
    if (hasEnded) this.#hasLost = false;
    return hasEnded;
  }

  flush(): void {
    if (this.#hasLost || (this.#gathers && this.#unread >= unreadMax)) {
      this.#records.reset();
      if (this.#hasLost) return;
      this.#hasLost = true;
      this.noteLoss(1);
      return;
    }
    this.#unread += 1;
    const [{ counts, hasUnreported }, isUrgent] = [this, this.#isUrgent];
    this.counts = new DataCounts();
    this.#isUrgent = false;
    this.#isRoutine = true;
    this.#sentAtMs = this.#ports.clock.nowMs();
    if (this.#records.count > 0) this.#eventsSentAtMs = this.#sentAtMs;
    const records = this.#records.take();
    const isRelaxed = this.#gathers && this.isRelaxed;
    this.#ports.post({ kind: 'events', records, counts, isUrgent, isRelaxed, hasUnreported });
  }

  stop(): void {
    this.#alarm.stop();
  }

  #flushIfFull(): void {
    if (this.#records.count >= this.#recordsMax) this.flush();
  }
}
