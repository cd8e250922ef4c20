import { FlowRecord, type FlowTable } from '@raftwall/flow-table';
import type { FlowPage, FlowQuery, FlowView } from '../../views/admin-port.ts';
import { compileQuery, viewFlow } from '../../views/flow-view.ts';
import { Owners } from '../member/owners.ts';
import type { TableNode } from '../member/table-node.ts';

/** Rows looked at in one turn of the loop. */
const sliceRows = 256;

/** Walks the flow table for people, in turns of the loop that leave room for others. */
export class FlowListing {
  readonly #node: TableNode;
  readonly #nextTurn: () => Promise<void>;

  /** @param nextTurn Resolves when the next slice of the table may be read. */
  constructor(node: TableNode, nextTurn: () => Promise<void> = nextIteration) {
    this.#nextTurn = nextTurn;
    this.#node = node;
  }

  async *pages(query: FlowQuery, pageSize: number): AsyncIterable<readonly FlowView[]> {
    const { table } = this.#node.dependencies;
    const matches = compileQuery(query);
    const owners = new Owners(this.#node);
    const flow = new FlowRecord();
    let left = query.limit ?? Number.POSITIVE_INFINITY;
    for (let cursor = 0; cursor >= 0 && left > 0; ) {
      const page: FlowView[] = [];
      cursor = visitRows(table, query, { cursor, limit: pageSize }, (slot) => {
        table.read(slot, flow);
        if (page.length < left && matches(flow)) page.push(viewFlow(flow, owners.of(flow)));
      });
      left -= page.length;
      if (page.length > 0) yield page;
      await this.#nextTurn();
    }
  }

  /** A search for what is rare goes through the whole table, unless the signal ends it. */
  async page(
    query: FlowQuery,
    from: number,
    limit: number,
    signal?: AbortSignal,
  ): Promise<FlowPage> {
    const { table } = this.#node.dependencies;
    const matches = compileQuery(query);
    const owners = new Owners(this.#node);
    const flow = new FlowRecord();
    const flows: FlowView[] = [];
    let next: number | null = null;
    for (let cursor = from; cursor >= 0 && next === null; await this.#nextTurn()) {
      if (signal?.aborted) return { flows, next: cursor };
      cursor = visitRows(table, query, { cursor, limit: sliceRows }, (slot) => {
        if (next !== null) return;
        table.read(slot, flow);
        if (!matches(flow)) return;
        if (flows.length < limit) flows.push(viewFlow(flow, owners.of(flow)));
        else next = slot;
      });
    }
    return { flows, next };
  }

  /** Whether any row matches both the query and the test. */
  async hasRow(query: FlowQuery, isWanted: (row: FlowRecord) => boolean): Promise<boolean> {
    const { table } = this.#node.dependencies;
    const matches = compileQuery(query);
    const row = new FlowRecord();
    let isFound = false;
    for (let cursor = 0; cursor >= 0 && !isFound; await this.#nextTurn()) {
      cursor = visitRows(table, query, { cursor, limit: sliceRows }, (slot) => {
        table.read(slot, row);
        isFound ||= matches(row) && isWanted(row);
      });
    }
    return isFound;
  }
}

export function nextIteration(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

/** Visits the rows that a query may be about, from a cursor on; returns where it goes on, -1 behind the last. */
export function visitRows(
  table: FlowTable,
  { key }: FlowQuery,
  { cursor, limit }: { readonly cursor: number; readonly limit: number },
  visit: (slot: number) => void,
): number {
  if (key === undefined) return table.forEachPage(cursor, limit, visit);
  const bytes = Buffer.from(key, 'hex');
  const slot = table.findKey(bytes, 0, bytes.length);
  if (slot >= 0) visit(slot);
  return -1;
}
