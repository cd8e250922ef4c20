import { constants } from 'node:os';
import { setTimeout as delay } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { type ExpectationFields, FlowAttribute, type FlowFields } from '@raftwall/flow-table';
import {
  CommandBatch,
  CommandChannel,
  type ConntrackCursor,
  type ConntrackEntry,
  type ConntrackExpectation,
  ConntrackStatus,
  ConntrackSysctls,
  Dumper,
  EventListener,
  type FilterPrefix,
  forwardedPackets,
  NetlinkError,
  type Pace,
  SysctlError,
  undeliveredPackets,
} from '@raftwall/netlink';
import {
  type InjectOptions,
  type Kernel,
  type KernelBatch,
  type KernelHandlers,
  type KernelHooks,
  type LookupBy,
  type PageReader,
  syntheticDestination,
} from '@raftwall/replicator';
import { DumpDelivery } from './dump-delivery.ts';
import { HookProbes } from './hook-probes.ts';
import { type KernelTimeouts, readKernelTimeouts } from './kernel-timeouts.ts';
import type { Logger } from './logger.ts';

export interface NetlinkKernelOptions {
  /** Path of a network namespace such as `/run/netns/blue`; the process's own when absent. */
  readonly namespace?: string;
  readonly tcpWindowTracking: 'liberal' | 'strict';
  /** Receive buffer for events. */
  readonly eventBufferBytes: number;
  /** IP protocols whose events are of interest. */
  readonly protocols: readonly number[];
  /** Flows with an original end in one of these are of none. */
  readonly ignorePrefixes: readonly FilterPrefix[];
  /** Zones whose flows are of interest; empty: all. */
  readonly zones: readonly number[];
  /** How long events are gathered; the listener's defaults when absent. */
  readonly pace?: Partial<Pace>;
}

/** The options that the kernel filters events by. */
type EventFilter = Pick<NetlinkKernelOptions, 'protocols' | 'ignorePrefixes' | 'zones'>;

export interface NetlinkKernelDependencies {
  readonly onFailure: (error: Error) => void;
  readonly logger: Pick<Logger, 'warn'>;
}

/** What an update may carry: the kernel changes neither translation nor helper nor master of a flow. */
const changeable =
  FlowAttribute.status |
  FlowAttribute.timeout |
  FlowAttribute.mark |
  FlowAttribute.tcp |
  FlowAttribute.sctp |
  FlowAttribute.dccp |
  FlowAttribute.sequenceAdjustOriginal |
  FlowAttribute.sequenceAdjustReply |
  FlowAttribute.synproxy |
  FlowAttribute.labels;

/** A socket that overruns may drop the barrier too. */
const catchUpMsMax = 500;

const lookupsPerBatch = 100;
/** Answers to a look-up that are none of a failure: a tuple that this kernel does not understand, it does not have. */
const lookupAnswers = new Set([0, constants.errno.ENOENT, constants.errno.EINVAL]);

/** The conntrack table of this process's network namespace, behind the port that the replicator declares. */
export class NetlinkKernel implements Kernel {
  #options: NetlinkKernelOptions;
  readonly #onFailure: (error: Error) => void;
  readonly #logger: Pick<Logger, 'warn'>;
  readonly #commands: CommandChannel;
  readonly #dumper: Dumper;
  readonly #sysctls: ConntrackSysctls;
  readonly #probes: HookProbes;
  readonly #lookups = new CommandBatch();
  #listener: EventListener | null = null;
  #handlers: KernelHandlers | null = null;
  #dumping: Promise<unknown> = Promise.resolve();
  /** Malformed events reported so far. */
  #malformed = 0;

  constructor(options: NetlinkKernelOptions, { onFailure, logger }: NetlinkKernelDependencies) {
    this.#options = options;
    this.#onFailure = onFailure;
    this.#logger = logger;
    this.#sysctls = new ConntrackSysctls(this.#place);
    this.#commands = new CommandChannel(this.#place, {
      onFailure,
      onMalformed: this.#onMalformed,
      metrics: null,
    });
    this.#dumper = new Dumper(this.#place, {
      onFailure,
      onMalformed: this.#onMalformed,
      metrics: null,
    });
    this.#probes = new HookProbes(this.#place, this.#commands);
  }

  get #place(): { namespace?: string } {
    const { namespace } = this.#options;
    return namespace === undefined ? {} : { namespace };
  }

  async listen(handlers: KernelHandlers): Promise<void> {
    this.#wantEventsOfAll();
    this.#excuseAllWindows();
    this.#handlers = handlers;
    this.#listener = this.#subscribe(this.#options, handlers);
    if (this.eventBufferBytes >= this.#options.eventBufferBytes) return;
    this.#logger.warn(
      { configuredBytes: this.#options.eventBufferBytes, grantedBytes: this.eventBufferBytes },
      'The event buffer is smaller than kernel.eventBufferBytes, so bursts of new flows will overrun it. In a user namespace, net.core.rmem_max limits it. Raise net.core.rmem_max on the host, then restart raftwalld.',
    );
  }

  /** Moves to a socket with another filter. Events of the moment of the change are lost, which is reported as the end of an overrun. */
  async setEventFilter({ protocols, ignorePrefixes, zones }: EventFilter): Promise<void> {
    const options = { ...this.#options, protocols, ignorePrefixes, zones };
    const [old, handlers] = [this.#listener, this.#handlers];
    if (old === null || handlers === null || isDeepStrictEqual(options, this.#options)) return;
    await Promise.race([this.caughtUp(), delay(catchUpMsMax)]);
    this.#listener = this.#subscribe(options, handlers);
    this.#options = options;
    this.#malformed = 0;
    handlers.onOverrun(0);
    await old.stop();
  }

  /** A listener that was replaced delivers nothing more, so that no event comes twice. */
  #subscribe(options: NetlinkKernelOptions, handlers: KernelHandlers): EventListener {
    const listener: EventListener = new EventListener(
      {
        ...this.#place,
        ignorePortIds: [this.#commands.portId],
        passDestination: syntheticDestination,
        protocols: options.protocols,
        receiveBufferBytes: options.eventBufferBytes,
        ignorePrefixes: options.ignorePrefixes,
        zones: options.zones,
        ...options.pace,
      },
      {
        onBatch: (cursor) => {
          if (listener !== this.#listener) return;
          handlers.onEvents(cursor);
          this.#reportMalformed(cursor, handlers);
        },
        onExpectation: (kind, expectation) => {
          if (listener === this.#listener) handlers.onExpectation(kind, expectation);
        },
        onOverrun: (times) => handlers.onOverrun(times),
        onFailure: this.#onFailure,
        metrics: null,
      },
    );
    return listener;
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

  async caughtUp(): Promise<void> {
    this.hurry();
    await this.#listener?.barrier();
  }

  /** As of events, in dumps and in answers to look-ups. */
  readonly #onMalformed = (): void => this.#handlers?.onMalformed(1);

  /**
   * Flows born while nobody listens must emit as well, which they do not with 2, the kernel's default. A sandboxed service may
   * not write the setting and finds it as its unit has set it.
   */
  #wantEventsOfAll(): void {
    if (this.#sysctls.read('nf_conntrack_events') === 1) return;
    this.#sysctls.write('nf_conntrack_events', 1);
  }

  /**
   * While addresses move, a firewall may see one direction of a connection alone, before any log could say so
   * (docs/internals/windows.md). If a sandbox forbids the write, the host checks report the setting.
   */
  #excuseAllWindows(): void {
    const setting = 'nf_conntrack_tcp_be_liberal';
    if (this.#options.tcpWindowTracking !== 'liberal' || this.#sysctls.read(setting) === 1) return;
    try {
      this.#sysctls.write(setting, 1);
    } catch (error) {
      if (!(error instanceof SysctlError) || error.code !== 'NETLINK_SYSCTL_DENIED') throw error;
    }
  }

  /** What did not parse was skipped; somebody has to hear of it. */
  #reportMalformed({ malformed }: ConntrackCursor, handlers: KernelHandlers): void {
    if (malformed === this.#malformed) return;
    handlers.onMalformed(malformed - this.#malformed);
    this.#malformed = malformed;
  }

  newBatch(): KernelBatch {
    return new InjectBatch(this.#options.tcpWindowTracking);
  }

  async execute(batch: KernelBatch): Promise<Int32Array> {
    const { commands } = batch as InjectBatch;
    // Whoever else was waiting may have taken the place.
    while (this.#commands.freePlaces === 0) await this.#commands.room();
    return (await this.#commands.execute(commands)).errnos;
  }

  async lookup(
    flows: readonly FlowFields[],
    by: LookupBy,
    found: (position: number, entry: FlowFields) => void,
  ): Promise<void> {
    let failure = 0;
    for (let start = 0; start < flows.length; start += lookupsPerBatch) {
      while (this.#commands.freePlaces === 0) await this.#commands.room();
      const batch = this.#lookups;
      batch.reset();
      for (const flow of flows.slice(start, start + lookupsPerBatch)) {
        batch.get(flow as ConntrackEntry, by);
      }
      const { firstSequence } = batch;
      const { errnos } = await this.#commands.execute(batch, (cursor) => {
        while (cursor.next())
          found(start + ((cursor.sequence - firstSequence) >>> 0), cursor.entry);
      });
      failure ||= errnos.find((errno) => !lookupAnswers.has(errno)) ?? 0;
    }
    if (failure !== 0) throw new NetlinkError('look up flows', failure);
  }

  async dump(onPage: PageReader): Promise<{ interrupted: boolean }> {
    const delivery = new DumpDelivery(onPage);
    try {
      const take = (cursor: ConntrackCursor): void => delivery.take(cursor);
      const result = await this.#inTurn(() => this.#dumper.dump({}, take));
      await delivery.done();
      return result;
    } catch (error) {
      delivery.abandon();
      throw error;
    }
  }

  /** One dump at a time; whoever comes meanwhile waits. */
  #inTurn<T>(dump: () => Promise<T>): Promise<T> {
    const turn = this.#dumping.then(dump);
    this.#dumping = turn.catch(() => undefined);
    return turn;
  }

  async dumpExpectations(found: (expectation: ExpectationFields) => void): Promise<void> {
    await this.#inTurn(() => this.#dumper.dumpExpectations(found));
  }

  count(): number {
    return this.#sysctls.read('nf_conntrack_count');
  }

  countMax(): number {
    return this.#sysctls.read('nf_conntrack_max');
  }

  forwardedPackets(): number {
    return forwardedPackets(this.#options.namespace);
  }

  undeliveredPackets(): number {
    return undeliveredPackets(this.#options.namespace);
  }

  timeouts(): KernelTimeouts {
    return readKernelTimeouts(this.#sysctls);
  }

  hooks(): Promise<KernelHooks> {
    return this.#probes.look();
  }

  async close(): Promise<void> {
    await this.#listener?.stop();
    await this.#dumper.stop();
    await this.#commands.stop();
    this.#probes.close();
  }
}

/** Messages that inject, change and delete flows as a standby does. */
class InjectBatch implements KernelBatch {
  readonly commands: CommandBatch;

  constructor(tcpWindowTracking: 'liberal' | 'strict') {
    this.commands = new CommandBatch({ tcpWindowTracking });
  }

  get count(): number {
    return this.commands.count;
  }

  reset(): void {
    this.commands.reset();
  }

  create(flow: FlowFields, inject: InjectOptions): void {
    flow.timeoutSeconds = inject.timeoutSeconds;
    const attributes = flow.attributes | FlowAttribute.timeout;
    this.commands.create(flow as ConntrackEntry, attributes);
  }

  update(flow: FlowFields, inject: InjectOptions): void {
    flow.timeoutSeconds = inject.timeoutSeconds;
    const wanted = inject.withStatus ? changeable : changeable & ~FlowAttribute.status;
    const attributes = (flow.attributes | FlowAttribute.timeout) & wanted;
    // The kernel has set it with the master, and refuses a status without it.
    const kernelStatus = flow.attributes & FlowAttribute.master ? ConntrackStatus.expected : 0;
    this.commands.update(flow as ConntrackEntry, attributes, kernelStatus);
  }

  touch(flow: FlowFields, timeoutSeconds: number): void {
    flow.timeoutSeconds = timeoutSeconds;
    this.commands.update(flow as ConntrackEntry, FlowAttribute.timeout);
  }

  excuseWindows(flow: FlowFields): void {
    this.commands.excuseWindows(flow as ConntrackEntry);
  }

  mark(flow: FlowFields): void {
    this.commands.update(flow as ConntrackEntry, FlowAttribute.mark);
  }

  delete(flow: FlowFields): void {
    this.commands.delete(flow as ConntrackEntry);
  }

  expect(expectation: ExpectationFields): void {
    this.commands.expect(expectation as ConntrackExpectation);
  }

  limitExpectation(expectation: ExpectationFields): void {
    this.commands.limitExpectation(expectation as ConntrackExpectation);
  }

  unexpect(expectation: ExpectationFields): void {
    this.commands.unexpect(expectation as ConntrackExpectation);
  }
}
