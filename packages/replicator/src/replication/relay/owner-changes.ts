import {
  type ExpectationFields,
  ExpectationRecord,
  type FlowFields,
  type FlowKeyFields,
  FlowRecord,
  OperationKind,
  OperationReader,
  OperationWriter,
} from '@raftwall/flow-table';
import { Errno, KernelEventKind } from '../../base/ports.ts';
import {
  encodePeerMessage,
  type PeerMessage,
  PeerMessageKind,
} from '../../cluster/calls/messages.ts';
import { activeOf } from '../../cluster/role/state.ts';
import type { Capture } from '../capture/capture.ts';
import { DataEvent } from '../data-thread/messages/channel.ts';
import { Reason } from '../data-thread/planner/plan-facts.ts';
import { sameReply } from '../flows/flow-place.ts';
import { copyOfFlow } from '../flows/packed-flows.ts';
import type { GroupContext } from '../group-context.ts';

const operationsMax = 80;

interface Context
  extends Pick<
    GroupContext,
    'consensus' | 'dataThread' | 'group' | 'kernel' | 'options' | 'state' | 'steering' | 'table'
  > {
  readonly capture: Capture;
}

/**
 * With steering, all packets of a flow pass one firewall, its owner, which may be a standby. On an owner, this class sends two kinds of
 * changes to the active node: the kernel's expectations, and the deletes of flows by other programs. The active node applies them to its
 * own kernel and logs them. If a message is lost, the owner's next resync reports the expectation again, or restores the flow.
 */
export class OwnerChanges {
  readonly #context: Context;
  readonly #writer = new OperationWriter();
  readonly #row = new FlowRecord();

  constructor(context: Context) {
    this.#context = context;
  }

  /** Another program has deleted a flow in this kernel. @returns whether the delete is sent to the active node, and so replicated */
  reportDelete(entry: FlowFields): boolean {
    const isReported =
      this.#context.options.capture.foreignDeletes !== 'restore' &&
      this.#context.steering()?.isOwner;
    if (!isReported || this.#active === null) return false;
    // The delete is encoded as a create, because only a create has the reply tuple. The active node needs that tuple to distinguish the
    // flow from a later connection with the same original tuple.
    this.#next().create(entry);
    return true;
  }

  /** Whether steering sends the flow's packets through this kernel. */
  carries(flow: FlowKeyFields): boolean {
    const { table } = this.#context;
    const steering = this.#context.steering();
    if (steering === null) return false;
    const slot = table.find(flow);
    // A flow that is not in the table yet is too new to have been replicated from another firewall, so its packets pass here.
    if (slot < 0) return true;
    table.read(slot, this.#row);
    return steering.ownerOf(this.#row)?.owner === this.#context.options.node;
  }

  /**
   * Sends the change to the active node if steering passes the expectation's master flow through this kernel.
   *
   * @returns whether the change is sent
   */
  reportExpectation(kind: number, expectation: ExpectationFields): boolean {
    if (!this.carries(expectation.master)) return false;
    if (kind === KernelEventKind.destroy) this.#next().unexpect(expectation);
    else this.#next().expect(expectation);
    return true;
  }

  /** Applies and logs an owner's changes on the active node. @throws {FlowCodecError} */
  async onMessage({ operations }: PeerMessage): Promise<void> {
    const { kernel, dataThread, capture } = this.#context;
    if (!capture.running) return;
    const [deleted, writes]: [FlowFields[], Promise<void>[]] = [[], []];
    const expect = async (isMade: boolean, it: ExpectationFields): Promise<void> => {
      const [errno] = await dataThread.expect(isMade ? DataEvent.expected : DataEvent.unexpected, [
        it,
      ]);
      if (!isMade) capture.handleExpectation(KernelEventKind.destroy, it);
      else if (errno === Errno.none) capture.handleExpectation(KernelEventKind.new, it);
    };
    const reader = new OperationReader(operations);
    while (deleted.length + writes.length < operationsMax && reader.next()) {
      if (reader.kind >= OperationKind.expect)
        writes.push(
          expect(
            reader.kind === OperationKind.expect,
            new ExpectationRecord().copyFrom(reader.expectation),
          ),
        );
      else if (this.#isLogged(reader.fields)) deleted.push(copyOfFlow(reader.fields));
    }
    await Promise.all([...writes, kernel.order(Reason.delete, deleted)]);
    for (const flow of deleted) capture.deleted(flow);
    capture.flush();
  }

  get #active(): string | null {
    const active = activeOf(this.#context.state.group(this.#context.group));
    return active === this.#context.options.node ? null : active;
  }

  #isLogged(flow: FlowFields): boolean {
    const { table } = this.#context;
    const slot = table.find(flow);
    if (slot >= 0) table.read(slot, this.#row);
    return slot >= 0 && sameReply(this.#row, flow);
  }

  #next(): OperationWriter {
    if (this.#writer.count >= operationsMax) this.#send();
    if (this.#writer.count === 0) queueMicrotask(() => this.#send());
    return this.#writer;
  }

  #send(): void {
    const { consensus, group, options } = this.#context;
    const header = { kind: PeerMessageKind.ownerChanges, id: '', group, node: options.node };
    if (this.#active !== null && this.#writer.count > 0)
      consensus.sendDirect(
        this.#active,
        encodePeerMessage({ ...header, operations: this.#writer.finish() }),
      );
    this.#writer.reset();
  }
}
