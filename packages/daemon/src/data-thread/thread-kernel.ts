import { constants } from 'node:os';
import { isDeepStrictEqual } from 'node:util';
import type { FlowFields } from '@raftwall/flow-table';
import {
  CommandBatch,
  CommandSocket,
  type ConntrackCursor,
  type ConntrackEntry,
  ConntrackSysctls,
  EventListener,
  NetlinkError,
  type RelaxedEvents,
} from '@raftwall/netlink';
import type { KernelBatch, KernelHandlers, LookupBy } from '@raftwall/replicator';
import { InjectBatch } from './inject-batch.ts';
import { type EventFilter, placeOf, type ThreadKernelOptions } from './kernel-options.ts';

interface ThreadKernelDependencies {
  readonly onFailure: (error: Error) => void;
  readonly onListening: (eventBufferBytes: number) => void;
}

const lookupsPerBatch = 100;
/** Answers to a look-up that are none of a failure: a tuple that this kernel does not understand, it does not have. */
const lookupAnswers = new Set([0, constants.errno.ENOENT, constants.errno.EINVAL]);

/** Conntrack events and commands on the calling thread. Each method has done its work when it returns. */
export class ThreadKernel {
  #options: ThreadKernelOptions;
  readonly #dependencies: ThreadKernelDependencies;
  readonly #commands: CommandSocket;
  readonly #sysctls: ConntrackSysctls;
  readonly #lookups = new CommandBatch();
  #listener: EventListener | null = null;
  #handlers: KernelHandlers | null = null;
  #isInHandler = false;
  #relaxed: RelaxedEvents = 'none';
  /** Malformed events reported so far. */
  #malformed = 0;

  constructor(options: ThreadKernelOptions, dependencies: ThreadKernelDependencies) {
    this.#options = options;
    this.#dependencies = dependencies;
    this.#sysctls = new ConntrackSysctls(placeOf(options));
    this.#commands = new CommandSocket(placeOf(options), {
      onMalformed: () => this.#handlers?.onMalformed(1),
    });
  }

  async listen(handlers: KernelHandlers): Promise<void> {
    this.#handlers = handlers;
    this.#listener = this.#subscribe(this.#options, handlers);
    this.#dependencies.onListening(this.eventBufferBytes);
  }

  /** Moves to a socket with another filter. Events of the moment of the change are lost, which is reported as the end of an overrun. */
  async setEventFilter(filter: EventFilter): Promise<void> {
    const options = { ...this.#options, ...filter };
    if (isDeepStrictEqual(options, this.#options)) return;
    const [old, handlers] = [this.#listener, this.#handlers];
    old?.drain();
    if (handlers !== null) this.#listener = this.#subscribe(options, handlers);
    this.#options = options;
    this.#malformed = 0;
    void old?.stop();
    handlers?.onOverrun(0);
  }

  /** The size that the kernel granted, in the unit of `kernel.eventBufferBytes`: it reports twice the size that was set. */
  get eventBufferBytes(): number {
    const granted = (this.#listener?.receiveBufferBytes ?? Number.POSITIVE_INFINITY) / 2;
    // The largest size that the kernel grants is 1 GiB less one byte.
    return granted + 1 >= this.#options.eventBufferBytes ? this.#options.eventBufferBytes : granted;
  }

  hurry(): void {
    this.#listener?.hurry();
  }

  relax(events: RelaxedEvents): void {
    this.#relaxed = events;
    this.#listener?.relax(events);
  }

  /** A backlog is read over several turns of the loop, because TLS sends only once in each. */
  async caughtUp(): Promise<void> {
    if (this.#isInHandler) await Promise.resolve();
    if (this.#listener?.poll() === false) await this.#listener.barrier();
  }

  newBatch(): KernelBatch {
    return new InjectBatch(this.#options.tcpWindowTracking);
  }

  /** A batch has at most 256 messages. */
  async execute(batch: KernelBatch): Promise<Int32Array> {
    return this.#commands.execute((batch as InjectBatch).commands);
  }

  /** `found` must not call `execute` or `lookup`. */
  async lookup(
    flows: readonly FlowFields[],
    by: LookupBy,
    found: (position: number, entry: FlowFields) => void,
  ): Promise<void> {
    let failure = 0;
    for (let start = 0; start < flows.length; start += lookupsPerBatch) {
      const batch = this.#lookups;
      batch.reset();
      for (const flow of flows.slice(start, start + lookupsPerBatch)) {
        batch.get(flow as ConntrackEntry, by);
      }
      const { firstSequence } = batch;
      const errnos = this.#commands.execute(batch, (cursor) => {
        while (cursor.next())
          found(start + ((cursor.sequence - firstSequence) >>> 0), cursor.entry);
      });
      failure ||= errnos.find((errno) => !lookupAnswers.has(errno)) ?? 0;
    }
    if (failure !== 0) throw new NetlinkError('look up flows', failure);
  }

  count(): number {
    return this.#sysctls.read('nf_conntrack_count');
  }

  countMax(): number {
    return this.#sysctls.read('nf_conntrack_max');
  }

  async close(): Promise<void> {
    this.#handlers = null;
    this.#commands.close();
    void this.#listener?.stop();
    this.#listener = null;
  }

  #subscribe(options: ThreadKernelOptions, handlers: KernelHandlers): EventListener {
    const onBatch = (cursor: ConntrackCursor): void => {
      handlers.onEvents(cursor);
      this.#reportMalformed(cursor, handlers);
    };
    const listener = new EventListener(
      {
        ...placeOf(options),
        inline: true,
        prefersTcp: true,
        ignorePortIds: [this.#commands.portId, ...options.hostPortIds],
        passDestination: options.passDestination,
        protocols: options.protocols,
        receiveBufferBytes: options.eventBufferBytes,
        ignorePrefixes: options.ignorePrefixes,
        zones: options.zones,
        paceMsMin: 1,
        ...options.pace,
      },
      {
        onBatch: this.#asHandler(onBatch),
        onExpectation: (kind, expectation) => handlers.onExpectation(kind, expectation),
        onOverrun: this.#asHandler((times) => handlers.onOverrun(times)),
        onFailure: this.#dependencies.onFailure,
        metrics: null,
      },
    );
    listener.relax(this.#relaxed);
    return listener;
  }

  #asHandler<T>(handler: (value: T) => void): (value: T) => void {
    return (value) => {
      this.#isInHandler = true;
      try {
        handler(value);
      } finally {
        this.#isInHandler = false;
      }
    };
  }

  #reportMalformed({ malformed }: ConntrackCursor, handlers: KernelHandlers): void {
    if (malformed === this.#malformed) return;
    handlers.onMalformed(malformed - this.#malformed);
    this.#malformed = malformed;
  }
}
