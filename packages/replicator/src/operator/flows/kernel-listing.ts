import type { FlowFields } from '@raftwall/flow-table';
import { Turns } from '../../base/tasks.ts';
import type { FlowPage, FlowQuery, FlowView } from '../../views/admin-port.ts';
import { compileQuery, viewFlow } from '../../views/flow-view.ts';
import { type KernelSnapshot, positionOf } from '../member/kernel-snapshot.ts';
import type { LocalFlows } from '../member/local-flows.ts';
import { Owners } from '../member/owners.ts';
import type { TableNode } from '../member/table-node.ts';

/** A cursor into the kernel is this plus a flow's position. Those into the table are smaller. */
export const firstKernelCursor = 2 ** 32;

/** A dump serves the further pages of a listing for so long. */
const keptMs = 30_000;
/** Beyond it a kept dump serves first pages too, for which the dashboard asks every two seconds. */
const freshFlowsMax = 100_000;
const streamFlows = 1_000;

/** Lists the kernel of a firewall whose table cannot follow it. All readers share one dump, and a newer one takes its place. */
export class KernelListing {
  readonly #node: TableNode;
  readonly #flows: LocalFlows;
  readonly #nextTurn: () => Promise<void>;
  readonly #dumps = new Turns();
  #waitingDump: Promise<KernelSnapshot> | null = null;
  #kept: KernelSnapshot | null = null;
  #cancelExpiry = (): void => {};

  constructor(node: TableNode, flows: LocalFlows, nextTurn: () => Promise<void>) {
    this.#node = node;
    this.#flows = flows;
    this.#nextTurn = nextTurn;
  }

  async *pages(query: FlowQuery, pageSize: number): AsyncIterable<readonly FlowView[]> {
    if (query.key === undefined) await this.#dump();
    let left = query.limit ?? Number.POSITIVE_INFINITY;
    for (let cursor: number | null = firstKernelCursor; cursor !== null && left > 0; ) {
      const page: FlowPage = await this.page(query, cursor, Math.min(left, streamFlows));
      const flows = page.flows.slice(0, left);
      left -= flows.length;
      cursor = page.next;
      while (flows.length > 0) yield flows.splice(0, pageSize);
    }
  }

  async page(
    query: FlowQuery,
    from: number,
    limit: number,
    signal?: AbortSignal,
  ): Promise<FlowPage> {
    const matches = compileQuery(query);
    const snapshot = await this.#snapshotFor(query, from);
    const owners = new Owners(this.#node, this.#flows.groupsInCharge());
    const start = Math.max(0, from - firstKernelCursor);
    const isWanted = (flow: FlowFields): boolean => matches(flow) && positionOf(flow) >= start;
    const flows: FlowView[] = [];
    let last = start - 1;
    for (const bucket of snapshot.buckets(isWanted, start)) {
      const placed = bucket.map((flow) => ({ flow, position: positionOf(flow) }));
      for (const { flow, position } of placed.sort((a, b) => a.position - b.position)) {
        // No cursor lies between two flows with the same position.
        if (flows.length >= limit && position > last)
          return { flows, next: firstKernelCursor + position };
        flows.push(viewFlow(flow, owners.of(flow)));
        last = position;
      }
      await this.#nextTurn();
      if (signal?.aborted) return { flows, next: firstKernelCursor + last + 1 };
    }
    return { flows, next: null };
  }

  async #snapshotFor({ key }: FlowQuery, from: number): Promise<KernelSnapshot> {
    if (key !== undefined) return await this.#read(key);
    const kept = this.#kept;
    const isUsable = kept !== null && (from > 0 || kept.size > freshFlowsMax);
    return isUsable ? kept : await this.#dump();
  }

  /** A dump that begins after the call. */
  #dump(): Promise<KernelSnapshot> {
    this.#waitingDump ??= this.#dumps.take(async () => {
      this.#waitingDump = null;
      this.#kept = await this.#read();
      this.#cancelExpiry();
      this.#cancelExpiry = this.#node.dependencies.clock.setTimer(keptMs, () => {
        this.#kept = null;
      });
      return this.#kept;
    });
    return this.#waitingDump;
  }

  #read(key?: string): Promise<KernelSnapshot> {
    return this.#flows.snapshot((entry) => this.#flows.isReplicable(entry), key);
  }
}
