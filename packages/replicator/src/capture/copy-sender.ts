import { type FlowFields, OperationWriter } from '@raftwall/flow-table';
import { type ClusterState, isWitness } from '../log/cluster-state.ts';
import { type BatchCommand, CommandKind, encodeCommand } from '../log/command.ts';
import { copiesPerMessageMax } from '../options.ts';
import type { Consensus } from '../ports.ts';
import { type PendingFlows, PendingKind } from './pending-flows.ts';

export interface CopySenderDependencies {
  readonly consensus: Consensus;
  readonly state: Pick<ClusterState, 'members'>;
}

type Writer = Pick<BatchCommand, 'group' | 'epoch' | 'node'>;

/** Sends early copies of a window's new flows straight to the standbys, ahead of the log (ADR 14). */
export class CopySender {
  readonly #writer: Writer;
  readonly #dependencies: CopySenderDependencies;
  readonly #operations = new OperationWriter();
  /** Of the present window. */
  readonly #cells: number[] = [];
  #reachesAll = false;
  #sent = 0;

  constructor(writer: Writer, dependencies: CopySenderDependencies) {
    this.#writer = writer;
    this.#dependencies = dependencies;
  }

  /** Whether the last message went to every ready standby that is connected. */
  get reachesAll(): boolean {
    return this.#reachesAll;
  }

  add(cell: number): void {
    this.#cells.push(cell);
  }

  /** A flow that an earlier window has. */
  sendFlow(flow: FlowFields, sequence: number): void {
    this.#operations.create(flow);
    this.#sendMessage(sequence);
  }

  /**
   * Sends the cells that were added, as they are now.
   *
   * @param sequence of the batch that the window will become
   * @returns whether a standby was sent any
   */
  send(flows: PendingFlows, sequence: number): boolean {
    const sentBefore = this.#sent;
    for (const cell of this.#cells) {
      const kind = flows.kind(cell);
      if (kind === PendingKind.cancelled || kind === PendingKind.delete) continue;
      flows.writeCell(cell, this.#operations);
      if (this.#operations.count === copiesPerMessageMax) this.#sendMessage(sequence);
    }
    this.#cells.length = 0;
    if (this.#operations.count > 0) this.#sendMessage(sequence);
    return this.#sent > sentBefore;
  }

  #sendMessage(sequence: number): void {
    const { consensus, state } = this.#dependencies;
    const { group, epoch, node } = this.#writer;
    const operations = this.#operations.view();
    const kind = CommandKind.batch;
    const message = encodeCommand({ kind, group, epoch, node, sequence, operations });
    this.#operations.reset();
    this.#reachesAll = true;
    for (const member of state.members()) {
      const { id, ready } = member;
      if (id === node || isWitness(member)) continue;
      if (consensus.sendDirect?.(id, message)) this.#sent += 1;
      else if (ready && consensus.status().members.some((it) => it.id === id && it.connected)) {
        this.#reachesAll = false;
      }
    }
  }
}
