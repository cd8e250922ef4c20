import { type FlowFields, FlowKeyProbe, FlowRecord } from '@raftwall/flow-table';
import type { KeyMemory } from '../../flows/key-memory.ts';
import type { NodeKernel } from '../../ports.ts';
import type { Capture } from '../capture/capture.ts';
import type { FlowKeyList } from './flow-key-list.ts';
import type { TimeSlice } from './time-slice.ts';

/** Flows looked up in one go before the kernel's answers are proposed. */
const pageFlows = 1_000;
/** Flows deleted with one send. */
const deletePageFlows = 250;

export interface GoneFlowsDependencies {
  readonly kernel: NodeKernel;
  readonly table: { find(flow: FlowFields): number };
  readonly capture: Capture;
  /** Flows of which an event came since the dump began. */
  readonly touched: KeyMemory;
  readonly isOver: () => boolean;
  readonly slice: TimeSlice;
}

/**
 * Proposes the end of flows that an active node's kernel has lost, after a last look for each (rule K9).
 *
 * @returns how many had ended
 */
export async function proposeGone(
  gone: FlowKeyList,
  { kernel, table, capture, touched, isOver, slice }: GoneFlowsDependencies,
): Promise<number> {
  const probe = new FlowKeyProbe();
  const page: FlowRecord[] = [];
  const alive = new Set<number>();
  let ended = 0;
  while (takePage(gone, page, pageFlows) > 0 && !isOver()) {
    alive.clear();
    await kernel.lookup(page, 'original', (position, entry) => {
      // The kernel looks among the tuples of both directions: this may be the other way of another flow.
      if (table.find(entry) === table.find(page[position]!)) alive.add(position);
    });
    for (const [position, flow] of page.entries()) {
      if (alive.has(position) || touched.has(probe.set(flow))) continue;
      ended += 1;
      capture.reportGone(flow);
      if (!slice.isOver) continue;
      await slice.next();
      if (isOver()) return ended;
    }
    capture.flush();
    await capture.roomForMore();
  }
  capture.flush();
  return ended;
}

/**
 * Deletes flows from the active node's kernel and from the table. Their next packets create new entries, with a NAT address that works here.
 *
 * @returns how many
 */
export async function deleteStranded(
  stranded: FlowKeyList,
  { kernel, capture, isOver }: GoneFlowsDependencies,
): Promise<number> {
  const page: FlowRecord[] = [];
  let deleted = 0;
  while (takePage(stranded, page, deletePageFlows) > 0 && !isOver()) {
    const batch = kernel.newRequests();
    for (const flow of page) batch.delete(flow);
    await kernel.request(batch);
    for (const flow of page) capture.deleted(flow);
    deleted += page.length;
    capture.flush();
    await capture.roomForMore();
  }
  return deleted;
}

/** Fills `page` with the next flows. @returns how many */
function takePage(gone: FlowKeyList, page: FlowRecord[], flowsMax: number): number {
  const count = Math.min(gone.count, flowsMax);
  page.length = Math.min(page.length, count);
  for (let position = 0; position < count; position += 1) {
    page[position] ??= new FlowRecord();
    gone.takeInto(page[position]!);
  }
  return count;
}
