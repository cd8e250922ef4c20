import { ConntrackCursor, type ExpectationHandler } from '../conntrack/conntrack-cursor.ts';
import { CtGroup, ExpectationGroup } from '../conntrack/ctnetlink-protocol.ts';
import { eventFilter, isTcpEvent, urgentEventFilter } from '../conntrack/socket-filter.ts';
import { ChannelClosedError, NetlinkError } from '../errors.ts';
import type { NetlinkMetrics } from '../metrics.ts';
import { type EventListenerOptions, eventListenerOptions } from '../options.ts';
import type { RelaxedEvents } from '../pace.ts';
import { MessageWriter } from '../socket/message-writer.ts';
import {
  NETLINK_NETFILTER,
  NLM_F_ACK,
  NLM_F_REQUEST,
  NLMSG_NOOP,
} from '../socket/netlink-protocol.ts';
import { NetlinkSocket } from '../socket/netlink-socket.ts';
import {
  DatagramReader,
  type DatagramReaderHandlers,
  IDLE_RECEIVE_TIMEOUT_MS,
} from './datagram-reader.ts';
import { LoopReader } from './loop-reader.ts';
import { WAKE_UP_BUFFER_BYTES } from './wake-up-socket.ts';

/** Longest event; one with every attribute there is takes about 700 bytes. */
const EVENT_BYTES_MAX = 1024;
/** Of a turn of the main loop; by time, since the first events take twenty times as long as those that meet compiled code. */
const SLICE_MS = 3;
/** With two milliseconds each they last for five seconds under load, and longer without. */
const HURRIED_PAUSES = 2_500;

export interface EventListenerDependencies {
  /**
   * Reads a batch of events: `while (cursor.next()) ...`. The cursor is one and the same; what is not read is skipped.
   * Runs on the main loop and must not call `drain` or `stop`.
   */
  readonly onBatch: (cursor: ConntrackCursor) => void;
  /**
   * The kernel dropped events (ENOBUFS): the table has to be compared with a dump. Comes before the events behind it, and once more,
   * with `times` 0, when the kernel drops nothing any more: what changed until then may be missing in an earlier dump and in the events.
   */
  readonly onOverrun: (times: number) => void;
  /** An expectation was made or is gone; called while a batch is read, in its place among the events. Null: not asked for. */
  readonly onExpectation?: ExpectationHandler | null;
  /** The listener's thread died; no more events come. */
  readonly onFailure: (error: Error) => void;
  readonly metrics: NetlinkMetrics | null;
}

/**
 * Events of the kernel's conntrack table: new, update and destroy, as packets, timeouts and other programs cause them.
 * A thread takes them from the kernel into a ring of shared memory, and the main loop reads them there. When the main
 * loop is behind, the ring fills and the socket's receive buffer takes the rest; only its overflow loses events.
 */
export class EventListener {
  readonly portId: number;
  readonly #socket: NetlinkSocket;
  readonly #reader: DatagramReader | LoopReader;
  readonly #cursor: ConntrackCursor;
  readonly #dependencies: EventListenerDependencies;
  readonly #barriers = new Map<number, () => void>();
  readonly #passed: (() => void)[] = [];
  #nextBarrier = 1;
  #stopped = false;
  #malformed = 0;
  #shown = 0;
  #fullWaits = 0;

  /** Subscribes at once. @throws {NetlinkError | NetlinkOptionError} If the socket or an option is refused. */
  constructor(given: Partial<EventListenerOptions>, dependencies: EventListenerDependencies) {
    const options = eventListenerOptions(given);
    const { paceMsMin, paceMsMax, paceEvents } = options;
    this.#dependencies = dependencies;
    const groups = [
      ...Object.values(CtGroup),
      ...(dependencies.onExpectation ? Object.values(ExpectationGroup) : []),
    ];
    // The kernel delivers an event to the newest socket first.
    const small = { ...options, receiveBufferBytes: WAKE_UP_BUFFER_BYTES };
    const wakeUpSocket = options.inline ? openSocket(small, groups, urgentEventFilter) : undefined;
    try {
      this.#socket = openSocket(options, groups, eventFilter);
    } catch (error) {
      wakeUpSocket?.close();
      throw error;
    }
    this.portId = this.#socket.portId;
    const handlers: DatagramReaderHandlers = {
      onDatagrams: () => this.#onDatagrams(),
      onOverrun: (times) => {
        dependencies.metrics?.overruns.inc(times);
        dependencies.onOverrun(times);
      },
      onFailure: dependencies.onFailure,
    };
    const parts = { socket: this.#socket, handlers };
    const isUrgent = options.prefersTcp ? isTcpEvent : undefined;
    this.#reader = options.inline
      ? new LoopReader(options, { ...parts, isUrgent, wakeUpSocket })
      : new DatagramReader(
          {
            script: new URL('./reader-worker.js', import.meta.url),
            data: { pace: { paceMsMin, paceMsMax, paceEvents } },
            slots: options.ringSlots,
            slotBytes: EVENT_BYTES_MAX,
            batchMax: options.batchEventsMax,
            sliceMs: SLICE_MS,
          },
          parts,
        );
    this.#cursor = new ConntrackCursor(this.#reader.source, {
      onControl: (sequence) => this.#onBarrier(sequence),
      ...(dependencies.onExpectation ? { onExpectation: dependencies.onExpectation } : {}),
    });
  }

  /** Malformed messages skipped so far. */
  get malformed(): number {
    return this.#cursor.malformed;
  }

  /** Effective receive buffer in bytes. */
  get receiveBufferBytes(): number {
    return this.#socket.receiveBufferBytes();
  }

  /** Hands over, now, every event that the thread has received; with `inline`, every event that the kernel has queued. */
  drain(): void {
    this.#reader.drain();
  }

  /** With `inline`: hands over one batch of events. @returns whether no more are queued */
  poll(): boolean {
    return this.#reader instanceof LoopReader && this.#reader.poll();
  }

  /** From now on, for some seconds, events are handed over as fast as `paceMsMin` allows: somebody else is about to take over. */
  hurry(): void {
    this.#reader.hurry(HURRIED_PAUSES);
  }

  /** With `inline`: these events are gathered for up to 100 ms, unless `hurry` is called. All events keep their order. */
  relax(events: RelaxedEvents): void {
    if (this.#reader instanceof LoopReader) this.#reader.relax(events);
  }

  /**
   * Resolves when every event that the kernel had queued before this call has been handed over: a message goes through
   * the same queue. Compare a dump with events only behind it.
   *
   * @throws {ChannelClosedError} If the listener is stopped.
   */
  barrier(): Promise<void> {
    if (this.#stopped) return Promise.reject(new ChannelClosedError('event listener is stopped'));
    const sequence = this.#nextBarrier++;
    return new Promise((resolve) => {
      this.#barriers.set(sequence, resolve);
      const writer = new MessageWriter(0);
      writer.begin(NLMSG_NOOP, NLM_F_REQUEST | NLM_F_ACK, sequence);
      writer.end();
      this.#socket.send(writer.bytes, writer.length);
    });
  }

  /** Ends the thread and closes the socket; waiting barriers resolve. */
  async stop(): Promise<void> {
    if (this.#stopped) return;
    this.#stopped = true;
    await this.#reader.stop();
    for (const resolve of this.#barriers.values()) resolve();
    this.#barriers.clear();
  }

  #onDatagrams(): void {
    const cursor = this.#cursor;
    this.#dependencies.onBatch(cursor);
    while (cursor.next()) {
      // Whatever the owner left is skipped, so that barriers behind it are still seen.
    }
    this.#count();
    for (const resolve of this.#passed.splice(0)) resolve();
  }

  #onBarrier(sequence: number): void {
    const resolve = this.#barriers.get(sequence);
    if (resolve === undefined) return;
    this.#barriers.delete(sequence);
    this.#passed.push(resolve);
  }

  #count(): void {
    const { metrics } = this.#dependencies;
    const { shown, malformed } = this.#cursor;
    const fullWaits = this.#reader.fullWaits;
    if (metrics !== null) {
      metrics.events.inc(shown - this.#shown);
      if (malformed > this.#malformed) metrics.malformedMessages.inc(malformed - this.#malformed);
      if (fullWaits > this.#fullWaits) metrics.ringFullWaits.inc(fullWaits - this.#fullWaits);
    }
    this.#shown = shown;
    this.#malformed = malformed;
    this.#fullWaits = fullWaits;
  }
}

/** A filter that exceeds net.core.optmem_max (20 KiB on Linux 6.1) gets ENOMEM. It is tried again with half of its prefixes. */
function openSocket(
  options: EventListenerOptions,
  groups: readonly number[],
  filterOf: typeof eventFilter,
): NetlinkSocket {
  const { namespace, receiveBufferBytes, ignorePrefixes } = options;
  try {
    return new NetlinkSocket({
      ...{ protocol: NETLINK_NETFILTER, namespace, receiveBufferBytes, groups },
      receiveTimeoutMs: IDLE_RECEIVE_TIMEOUT_MS,
      filter: filterOf(options),
    });
  } catch (error) {
    const isTooLarge = error instanceof NetlinkError && error.errnoName === 'ENOMEM';
    if (!isTooLarge || ignorePrefixes.length === 0) throw error;
    const half = ignorePrefixes.slice(0, ignorePrefixes.length >> 1);
    return openSocket({ ...options, ignorePrefixes: half }, groups, filterOf);
  }
}
