import type { FlowFields } from '@raftwall/flow-table';
import type { Kernel, KernelBatch, KernelHandlers, LookupBy } from '@raftwall/replicator';
import type { EventFilter, NetlinkKernelOptions } from '../data-thread/kernel-options.ts';
import { ThreadKernel } from '../data-thread/thread-kernel.ts';
import { HostKernel, type HostKernelDependencies } from '../kernel/host-kernel.ts';

interface NetlinkKernelDependencies extends HostKernelDependencies {
  readonly onFailure: (error: Error) => void;
}

/** The whole `Kernel` port on one thread: a `HostKernel` with its `ThreadKernel`. */
export class NetlinkKernel extends HostKernel implements Kernel {
  readonly #flows: ThreadKernel;

  constructor(options: NetlinkKernelOptions, dependencies: NetlinkKernelDependencies) {
    super(options, dependencies);
    this.#flows = new ThreadKernel(this.threadOptions, {
      onFailure: dependencies.onFailure,
      onListening: (bytes) => this.checkEventBuffer(bytes),
    });
  }

  get eventBufferBytes(): number {
    return this.#flows.eventBufferBytes;
  }

  async listen(handlers: KernelHandlers): Promise<void> {
    this.applySettings();
    this.onMalformed = () => handlers.onMalformed(1);
    await this.#flows.listen(handlers);
  }

  setEventFilter(filter: EventFilter): Promise<void> {
    return this.#flows.setEventFilter(filter);
  }

  hurry(): void {
    this.#flows.hurry();
  }

  caughtUp(): Promise<void> {
    return this.#flows.caughtUp();
  }

  newBatch(): KernelBatch {
    return this.#flows.newBatch();
  }

  execute(batch: KernelBatch): Promise<Int32Array> {
    return this.#flows.execute(batch);
  }

  lookup(
    flows: readonly FlowFields[],
    by: LookupBy,
    found: (position: number, entry: FlowFields) => void,
  ): Promise<void> {
    return this.#flows.lookup(flows, by, found);
  }

  override async close(): Promise<void> {
    await this.#flows.close();
    await super.close();
  }
}
