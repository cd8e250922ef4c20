import { setImmediate as nextTurn } from 'node:timers/promises';
import { FlowAttribute, type FlowFields } from '@raftwall/flow-table';
import { CommandBatch, type ConntrackEntry } from '@raftwall/netlink';
import {
  applierDefaults,
  type FlowTimeouts,
  type InjectOptions,
  type Kernel,
  type KernelBatch,
  type KernelHandlers,
  type KernelHooks,
} from '@raftwall/replicator';
import { SyntheticEvents } from './synthetic-events.ts';

const eventsMax = 16_384;

/** Messages to a kernel that does what it is told: encoded, and counted. */
class SyntheticBatch implements KernelBatch {
  readonly #commands = new CommandBatch();

  get count(): number {
    return this.#commands.count;
  }

  reset(): void {
    this.#commands.reset();
  }

  create(flow: FlowFields, inject: InjectOptions): void {
    flow.timeoutSeconds = inject.timeoutSeconds;
    this.#commands.create(flow as ConntrackEntry, flow.attributes | FlowAttribute.timeout);
  }

  update(flow: FlowFields, inject: InjectOptions): void {
    flow.timeoutSeconds = inject.timeoutSeconds;
    this.#commands.update(flow as ConntrackEntry, flow.attributes | FlowAttribute.timeout);
  }

  delete(flow: FlowFields): void {
    this.#commands.delete(flow as ConntrackEntry);
  }

  readonly touch = unused;
  readonly excuseWindows = unused;
  readonly mark = unused;
  readonly expect = unused;
  readonly limitExpectation = unused;
  readonly unexpect = unused;
}

function unused(): never {
  throw new Error('the load of this benchmark has no use for it');
}

/**
 * A kernel without a kernel: its events are made up, what is sent to it is encoded and thrown away. The system calls and the
 * threads that make them are not in what is measured.
 */
export class SyntheticKernel implements Kernel {
  readonly #events = new SyntheticEvents(eventsMax);
  readonly #results = new Int32Array(eventsMax);
  #handlers: KernelHandlers | null = null;
  /** Messages that it was told. */
  executed = 0;

  async listen(handlers: KernelHandlers): Promise<void> {
    this.#handlers = handlers;
  }

  /** Nothing is gathered here. */
  hurry(): void {}

  caughtUp(): Promise<void> {
    return Promise.resolve();
  }

  /** Flows `from` to `to - 1` are born and answered, and as many flows `behind` numbers before them end. */
  turnOver(from: number, to: number, behind: number): void {
    const events = this.#events;
    events.reset();
    for (let number = from; number < to; number += 1) {
      events.push('born', number);
      events.push('answered', number);
      if (number >= behind) events.push('ended', number - behind);
    }
    this.#handlers?.onEvents(events.cursor);
  }

  newBatch(): KernelBatch {
    return new SyntheticBatch();
  }

  async execute(batch: KernelBatch): Promise<Int32Array> {
    const { count } = batch;
    this.executed += count;
    // Answers of the real one come in a later turn too.
    await nextTurn();
    return this.#results.subarray(0, count);
  }

  async lookup(): Promise<void> {
    throw new Error('an event of this benchmark lacks nothing');
  }

  /** It is empty when the node starts, and is not read again. */
  async dump(): Promise<{ interrupted: boolean }> {
    return { interrupted: false };
  }

  async dumpExpectations(): Promise<void> {}

  count(): number {
    return 0;
  }

  countMax(): number {
    return 0;
  }

  timeouts(): FlowTimeouts {
    return applierDefaults;
  }

  async hooks(): Promise<KernelHooks> {
    const hooks = { tracks: true, translates: true };
    return { ipv4: hooks, ipv6: hooks };
  }

  async close(): Promise<void> {}
}
