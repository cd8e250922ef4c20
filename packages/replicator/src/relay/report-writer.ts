import { FlowAttribute, type FlowFields, FlowRecord, OperationWriter } from '@raftwall/flow-table';
import type { NodeContext } from '../dependencies.ts';
import { markOf, sameReply } from '../flows/flow-place.ts';
import { isClosingTcp } from '../flows/flow-progress.ts';
import { mergeFlow } from '../flows/merge-flow.ts';
import { copyOfFlow } from '../flows/packed-flows.ts';
import type { Kernel } from '../ports.ts';
import { isOverwritten, type KernelRepairs } from './kernel-repairs.ts';

/** A flow of which this kernel knows more than the log. */
export interface Change {
  readonly name: string;
  /** As packets left it. An older commit may have overwritten the entry since. */
  readonly flow: FlowRecord;
  /** Another connection than the one that the table has under this tuple. */
  isNew: boolean;
  /** An earlier connection has closed here, which the table may not show yet. */
  followsClose?: boolean;
  /** The only connection with its tuple that this node knows of. */
  isFirstUse: boolean;
  notedAtMs: number;
  /** The batch that commits it; infinite until the active node has named one. */
  sequence: number;
}

export interface ReportWriterDependencies extends NodeContext {
  readonly kernel: Kernel;
  readonly repairs: KernelRepairs;
}

/** Turns a standby's changes into the operations of a report. */
export class ReportWriter {
  readonly #dependencies: ReportWriterDependencies;
  readonly #writer = new OperationWriter();
  readonly #row = new FlowRecord();

  constructor(dependencies: ReportWriterDependencies) {
    this.#dependencies = dependencies;
  }

  /** Events lack attributes, so the flows are looked up. One that an older commit has deleted is reported as its events showed it. */
  async write(changes: readonly Change[]): Promise<Uint8Array> {
    const { kernel, counters, repairs } = this.#dependencies;
    const flows = changes.map(({ flow }) => copyOfFlow(flow));
    const asNoted = changes.map((it) => ({ ...it }));
    const complete = (position: number, entry: FlowFields): void => {
      const seen = flows[position]!;
      if (!sameReply(entry, seen)) return;
      if (isOverwritten(entry, seen)) repairs.check(changes[position]!.flow);
      const whole = copyOfFlow(entry);
      mergeFlow(whole, seen);
      flows[position] = whole;
    };
    await kernel.lookup(flows, 'original', complete).catch(() => undefined);
    const writer = this.#writer;
    writer.reset();
    for (const [at, flow] of flows.entries()) this.#add(writer, flow, asNoted[at]!);
    counters.relayed += flows.length;
    return writer.finish();
  }

  /**
   * `create` for a new connection, after a `delete` if an earlier one has closed. Otherwise `update`, whose mark is left out unless
   * packets have changed it.
   */
  #add(writer: OperationWriter, flow: FlowRecord, { isNew, followsClose }: Change): void {
    const { table } = this.#dependencies;
    const slot = table.find(flow);
    if (slot >= 0) table.read(slot, this.#row);
    if (isNew || slot < 0) {
      if (followsClose || (slot >= 0 && isClosingTcp(this.#row))) writer.delete(flow);
      writer.create(flow);
      return;
    }
    if (markOf(this.#row) === markOf(flow)) flow.attributes &= ~FlowAttribute.mark;
    writer.update(flow);
  }
}
