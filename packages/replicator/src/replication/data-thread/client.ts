import type { ExpectationFields, FlowFields } from '@raftwall/flow-table';
import type { KernelTable, KernelView, LookupBy, OnFound } from '../../base/ports.ts';
import type { DataPorts } from './context.ts';
import { DataLoop } from './data-loop.ts';
import {
  type DataChannel,
  type DataRequest,
  type DataResult,
  eventsPerReceipt,
  type FromDataThread,
  type ToDataThread,
} from './messages/channel.ts';
import { RecordReader, RecordWriter } from './messages/record-list.ts';

export type DataNews = Exclude<FromDataThread, { kind: 'done' }>;

/** A long look-up is split into requests of this size, so that the data thread can serve the other firewalls in between. */
const lookupsPerRequest = 250;

/** Runs the data thread's loop in the caller's thread, without a worker. */
export function localChannel(ports: Omit<DataPorts, 'post'>): DataChannel {
  let listener = (_: FromDataThread): void => {};
  const loop = new DataLoop({ ...ports, post: (message) => listener(message) });
  return {
    post: (message) => loop.onMessage(message),
    listen: (it) => {
      listener = it;
    },
  };
}

/** The main thread's side of the data thread. Requests and commits reach the data thread in the order in which they are posted. */
export class DataThreadClient {
  readonly #channel: DataChannel;
  readonly #waiting = new Map<number, (result: DataResult | Error) => void>();
  readonly #keys = new RecordWriter();
  readonly #reader = new RecordReader();
  /** The messages that wait for `start`, which sends them; null afterwards. */
  #early: ToDataThread[] | null = [];
  #lastId = 0;
  #events = 0;

  constructor(channel: DataChannel) {
    this.#channel = channel;
  }

  async start(start: DataRequest, onNews: (news: DataNews) => void): Promise<void> {
    const early = this.#early ?? [];
    this.#early = null;
    this.#channel.listen((message) => {
      if (message.kind === 'done') this.#waiting.get(message.id)?.(message.result);
      else onNews(message);
      if (message.kind === 'events' && ++this.#events % eventsPerReceipt === 0)
        this.post({ kind: 'receipt' });
    });
    const started = this.#request(start);
    for (const message of early) this.post(message);
    await started;
  }

  post(message: ToDataThread): void {
    if (this.#early === null) this.#channel.post(message);
    else if (message.kind !== 'commit' && message.kind !== 'restored') this.#early.push(message);
  }

  /**
   * Sends a page of flows to the data thread, which writes them to the kernel as needed. `page` is empty afterwards.
   *
   * @returns a `WriteResult` or a negative errno for each flow
   */
  write(page: RecordWriter, outageSeconds: number | null = null): Promise<Int32Array> {
    const records = page.take();
    return this.#request({ kind: 'write', records, outageSeconds }) as Promise<Int32Array>;
  }

  /** Resolves when the data thread has processed all commits so far, and has written its waiting flow changes to the kernel. */
  async written(): Promise<void> {
    await this.write(this.#keys);
  }

  /**
   * Creates or deletes expectations in the kernel.
   *
   * @param event `DataEvent.expected` or `unexpected`
   * @returns an errno for each expectation
   */
  expect(event: number, expectations: readonly ExpectationFields[]): Promise<Int32Array> {
    for (const it of expectations) this.#keys.addExpectation(it, event);
    return this.#request({ kind: 'expect', records: this.#keys.take() }) as Promise<Int32Array>;
  }

  /**
   * Starts to replicate flows in the mode `delayed` whose delay is over. Resolves when the main thread has received an event for each of
   * them that is still open.
   */
  openDelayed(keys: readonly FlowFields[]): Promise<unknown> {
    for (const key of keys) this.#keys.add(key);
    return this.#request({ kind: 'open', records: this.#keys.take() });
  }

  /** A resync turns this on. The data thread then sends an `ahead` event for each entry that has changes which the log lacks. */
  watch(isOn: boolean): void {
    this.post({ kind: 'watch', isOn });
  }

  /** The kernel as the main thread uses it. Dumps and counters are read directly, and look-ups and writes go through the data thread. */
  kernelOver(table: KernelTable): KernelView {
    return {
      hurry: () => this.post({ kind: 'hurry' }),
      caughtUp: async () => void (await this.#request({ kind: 'catch-up' })),
      lookup: (flows, by, found) => this.#lookUp(flows, by, found),
      order: (reason, flows) => {
        for (const flow of flows) this.#keys.add(flow, reason);
        return this.write(this.#keys);
      },
      dump: (onPage, rest) => table.dump(onPage, rest),
      dumpExpectations: (found) => table.dumpExpectations(found),
      count: () => table.count(),
      countMax: () => table.countMax(),
      forwardedPackets: () => table.forwardedPackets(),
      undeliveredPackets: () => table.undeliveredPackets(),
      timeouts: () => table.timeouts(),
      hooks: () => table.hooks(),
    };
  }

  async #lookUp(flows: readonly FlowFields[], by: LookupBy, found: OnFound): Promise<void> {
    for (let start = 0; start < flows.length; start += lookupsPerRequest) {
      for (const flow of flows.slice(start, start + lookupsPerRequest)) this.#keys.add(flow);
      // `found` runs as soon as the answer arrives and not after the `await`, so that it sees the entries before any later event.
      await this.#request({ kind: 'lookup', by, records: this.#keys.take() }, (entries) => {
        const reader = this.#reader.reset(entries as Uint8Array);
        while (reader.next()) found(start + reader.tag, reader.flow, reader.value === 1);
      });
    }
  }

  #request(request: DataRequest, read?: (result: DataResult) => void): Promise<DataResult> {
    const id = ++this.#lastId;
    return new Promise((resolve, reject) => {
      this.#waiting.set(id, (result) => {
        this.#waiting.delete(id);
        if (result instanceof Error) return reject(result);
        read?.(result);
        resolve(result);
      });
      this.post({ ...request, id });
    });
  }
}
