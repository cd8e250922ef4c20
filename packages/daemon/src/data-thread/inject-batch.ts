import type { ExpectationFields, FlowFields } from '@raftwall/flow-table';
import {
  CommandBatch,
  ConntrackAttribute,
  type ConntrackEntry,
  type ConntrackExpectation,
  ConntrackStatus,
} from '@raftwall/netlink';
import type { InjectOptions, KernelBatch } from '@raftwall/replicator';

/** What an update may carry: the kernel changes neither translation nor helper nor master of a flow. */
const changeable =
  ConntrackAttribute.status |
  ConntrackAttribute.timeout |
  ConntrackAttribute.mark |
  ConntrackAttribute.tcp |
  ConntrackAttribute.sctp |
  ConntrackAttribute.dccp |
  ConntrackAttribute.sequenceAdjustOriginal |
  ConntrackAttribute.sequenceAdjustReply |
  ConntrackAttribute.synproxy |
  ConntrackAttribute.labels;

/** Messages that inject, change and delete flows as a standby does. */
export class InjectBatch implements KernelBatch {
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
    const attributes = flow.attributes | ConntrackAttribute.timeout;
    this.commands.create(flow as ConntrackEntry, attributes);
  }

  update(flow: FlowFields, inject: InjectOptions): void {
    flow.timeoutSeconds = inject.timeoutSeconds;
    const wanted = inject.withStatus ? changeable : changeable & ~ConntrackAttribute.status;
    const attributes = (flow.attributes | ConntrackAttribute.timeout) & wanted;
    // The kernel has set it with the master, and refuses a status without it.
    const kernelStatus = flow.attributes & ConntrackAttribute.master ? ConntrackStatus.expected : 0;
    this.commands.update(flow as ConntrackEntry, attributes, kernelStatus);
  }

  touch(flow: FlowFields, timeoutSeconds: number): void {
    flow.timeoutSeconds = timeoutSeconds;
    this.commands.update(flow as ConntrackEntry, ConntrackAttribute.timeout);
  }

  excuseWindows(flow: FlowFields): void {
    this.commands.excuseWindows(flow as ConntrackEntry);
  }

  mark(flow: FlowFields): void {
    this.commands.update(flow as ConntrackEntry, ConntrackAttribute.mark);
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
