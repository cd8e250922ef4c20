import { FlowAttribute, type FlowFields } from '@raftwall/flow-table';
import { RefusalError } from '../errors.ts';
import { Errno, type KernelBatch } from '../ports.ts';
import type { Capture } from '../table/capture/capture.ts';
import type { Firewall } from './firewall.ts';

/** What is to be done to each flow. */
interface Order {
  write(batch: KernelBatch, flow: FlowFields): void;
  /** Hears of it when the kernel has done it, or lacks the flow. */
  tell(capture: Capture, flow: FlowFields, errno: number): void;
}

const deletion: Order = {
  write: (batch, flow) => batch.delete(flow),
  // One that the kernel lacks has ended too.
  tell: (capture, flow) => capture.deleted(flow),
};

const marking: Order = {
  write: (batch, flow) => batch.mark(flow),
  tell: (capture, flow, errno) => {
    if (errno === Errno.none) capture.changed(flow);
  },
};

/**
 * What a person wants to become of flows (rule K16). Only where the kernel is the truth: it is done in this kernel, and goes from
 * there by the log into the table and the other kernels, as if it had happened by itself. (The kernel does not echo what a node
 * does itself.)
 */
export class FlowOrders {
  readonly #firewall: Firewall | null;

  /** @param firewall null on a witness */
  constructor(firewall: Firewall | null) {
    this.#firewall = firewall;
  }

  /**
   * Ends flows.
   * @param flows At most some hundred: one send.
   * @returns How many of them this kernel had; those of groups in which another node is active are left alone.
   * @throws {RefusalError} `not-active` if this node is active in no group.
   */
  delete(flows: readonly FlowFields[]): Promise<number> {
    return this.#carryOut(flows, deletion);
  }

  /** Sets the mark that each of the flows carries, and nothing else; else as `delete`. */
  mark(flows: readonly FlowFields[], mark: number): Promise<number> {
    for (const flow of flows) {
      flow.mark = mark;
      flow.attributes = FlowAttribute.mark;
    }
    return this.#carryOut(flows, marking);
  }

  async #carryOut(flows: readonly FlowFields[], order: Order): Promise<number> {
    if (this.#firewall === null) {
      const message = 'a witness carries no flows; they are changed on the active node';
      throw new RefusalError('not-active', message);
    }
    const { kernel } = this.#firewall.context;
    const groups = this.#firewall.groups.filter(({ applier }) => applier.mode === 'active');
    if (groups.length === 0) {
      throw new RefusalError('not-active', 'flows are changed on the active node');
    }
    const own = flows.filter((flow) => groups.some(({ domain }) => domain.contains(flow)));
    if (own.length === 0) return 0;
    const batch = kernel.newRequests();
    for (const flow of own) order.write(batch, flow);
    const errnos = Int32Array.from(await kernel.request(batch));
    let done = 0;
    for (const [position, flow] of own.entries()) {
      const errno = errnos[position] ?? Errno.none;
      if (errno === Errno.none) done += 1;
      // Any other refusal leaves the flow as it was.
      if (errno !== Errno.none && errno !== Errno.enoent) continue;
      const group = groups.find(({ domain }) => domain.contains(flow));
      if (group !== undefined) order.tell(group.parts.capture, flow, errno);
    }
    for (const { parts } of groups) parts.capture.flush();
    return done;
  }
}
