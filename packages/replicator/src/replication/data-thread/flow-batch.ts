import { FlowAttribute, type FlowFields, FlowRecord } from '@raftwall/flow-table';
import type { Kernel, KernelBatch } from '../../base/ports.ts';
import { isInactive, isPermanent } from '../flows/expectation-difference.ts';
import { markOf, nameByReply } from '../flows/flow-place.ts';
import { markReset } from '../flows/tcp-tracking.ts';
import { DataEvent } from './messages/channel.ts';
import { RecordReader } from './messages/record-list.ts';
import type { Command } from './planner/plan.ts';
import { Reason } from './planner/plan-facts.ts';
import { hasStatusOf, trafficStatus } from './records/merge.ts';
import type { Write } from './write.ts';

/** Turns the planner's commands into netlink messages. Nothing else can write this kernel. */
export class FlowBatch {
  readonly #kernel: Pick<Kernel, 'execute'>;
  readonly #batch: KernelBatch;
  readonly #named = new FlowRecord();

  constructor(kernel: Pick<Kernel, 'newBatch' | 'execute'>) {
    this.#kernel = kernel;
    this.#batch = kernel.newBatch();
  }

  get count(): number {
    return this.#batch.count;
  }

  reset(): void {
    this.#batch.reset();
  }

  /**
   * Adds up to three messages.
   *
   * @param isUsed whether packets may replace the entry meanwhile. The messages then identify the entry by its reply tuple, because the
   * client's next connection is less likely to have the same one.
   */
  add(
    { action, seconds: timeoutSeconds, setsLiberal }: Command,
    write: Write,
    isUsed: boolean,
  ): void {
    const batch = this.#batch;
    const { flow, same, other } = write;
    markReset(flow);
    flow.attributes &= ~write.refused;
    if (setsLiberal) batch.excuseWindows(same ?? flow);
    if (action === 'delete') batch.delete(flow);
    else if (action === 'mark') batch.mark(flow);
    else if (action === 'renew') batch.touch(this.#name(same!, isUsed), timeoutSeconds);
    else if (action === 'create') {
      // The deletes and the create go in one send, so that packets hardly ever find the tuples free.
      if (other !== null) batch.delete(this.#name(other, isUsed));
      if (same !== null) batch.delete(same);
      batch.create(flow, { timeoutSeconds, withStatus: true });
    } else if (action === 'update') {
      // The kernel refuses an update whose status lacks a bit that the entry has.
      const withStatus = same === null || !hasStatusOf(same, flow);
      flow.status |= (same?.status ?? 0) & trafficStatus;
      // A complete flow without a mark has the mark 0, which must overwrite the entry's. But an uncommitted change of a flow that is
      // already in the log may have only the attributes of one event. In that case a missing mark leaves the entry's mark alone.
      flow.mark = markOf(flow);
      if (write.reason !== Reason.pending || !write.record!.isLogged)
        flow.attributes |= FlowAttribute.mark;
      batch.update(this.#name(flow, isUsed), { timeoutSeconds, withStatus });
    }
  }

  execute(): Promise<Int32Array> {
    return this.#kernel.execute(this.#batch);
  }

  /**
   * Creates and deletes expectations. An inactive expectation does not replace an existing one, because a packet may have activated the
   * existing one.
   *
   * @returns an errno for each expectation
   */
  async writeExpectations(records: Uint8Array): Promise<Int32Array> {
    const [batch, positions]: [KernelBatch, number[]] = [this.#batch, []];
    batch.reset();
    for (const reader = new RecordReader().reset(records); reader.next(); ) {
      const { expectation, tag } = reader;
      const isActive = tag === DataEvent.expected && !isInactive(expectation);
      // The kernel may have this expectation as inactive. No request changes the flags, so the expectation is deleted and created again.
      if (isActive && isPermanent(expectation)) batch.unexpect(expectation);
      positions.push(batch.count);
      if (tag === DataEvent.expected) batch.expect(expectation);
      else batch.unexpect(expectation);
      // A create gives the expectation the full timeout of its class, so a second message sets the time that it has left.
      if (isActive) batch.limitExpectation(expectation);
    }
    const errnos = await this.execute();
    return Int32Array.from(positions, (at) => errnos[at]!);
  }

  #name(flow: FlowFields, byReply: boolean): FlowFields {
    if (!byReply) return flow;
    this.#named.copyFrom(flow);
    nameByReply(this.#named);
    return this.#named;
  }
}
