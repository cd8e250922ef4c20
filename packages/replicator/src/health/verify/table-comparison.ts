/**
 * Compares the members' tables flow by flow, while the log keeps changing them.
 *
 * A member lists only the rows that have not changed since the barrier. So a listed row was in its table from the barrier until the listing.
 * A row that is not listed may have been changed or deleted in that time, which proves nothing. The listings therefore have an order:
 * the reference, then the member, then the reference again, each at a later log index.
 * - A row is extra if the member lists it, and the reference had not listed it before.
 * - A row is missing if the member does not list it, and the reference still lists it afterwards.
 */
import {
  FlowAttribute,
  type FlowFields,
  FlowKeyProbe,
  FlowRecord,
  type FlowTable,
  OperationWriter,
} from '@raftwall/flow-table';
import { KeyRanges } from '../../replication/flows/key-ranges.ts';
import { unpackFlows } from '../../replication/flows/packed-flows.ts';
import { DifferenceKind, DifferenceList } from '../../replication/resync/difference-list.ts';
import type { RowsPage, RowsRequest } from './topics.ts';

/** The rows of the table that one page covers. Those of them that are listed take less than 1 MiB. */
const pageRows = 4_000;

export function pageOfRows(table: FlowTable, request: RowsRequest): Omit<RowsPage, 'index'> {
  const ranges = new KeyRanges(request.ranges);
  const writer = new OperationWriter();
  const flow = new FlowRecord();
  const cursor = table.forEachPage(request.cursor, pageRows, (slot) => {
    if (!ranges.has(table.keyRange(slot)) || table.localIndex(slot) > request.barrierIndex) return;
    table.read(slot, flow);
    writer.create(flow);
  });
  return { rows: writer.finish(), cursor };
}

/** @returns null if the member does not answer */
type ReadPage = (member: string, afterIndex: number, cursor: number) => Promise<RowsPage | null>;

export class TableComparison {
  readonly #readPage: ReadPage;
  readonly #probe = new FlowKeyProbe();
  /** The highest log index at which a page was read. */
  #index = 0;

  constructor(readPage: ReadPage) {
    this.#readPage = readPage;
  }

  /** @returns null if one of the two has stopped answering */
  async run(reference: string, member: string, namedMax: number): Promise<DifferenceList | null> {
    const found = new DifferenceList(namedMax);
    const unmatched = new Map<string, FlowRecord>();
    if (!(await this.#list(reference, (key, flow) => unmatched.set(key, flow)))) return null;

    const isListed = await this.#list(member, (key, flow) => {
      const expected = unmatched.get(key);
      unmatched.delete(key);
      if (expected === undefined) return found.add(DifferenceKind.extra, flow);
      const attributes = differentAttributes(expected, flow);
      if (attributes !== 0) found.add(DifferenceKind.different, flow, attributes);
    });
    if (!isListed) return null;
    if (unmatched.size === 0) return found;

    const isListedAgain = await this.#list(reference, (key, flow) => {
      if (unmatched.has(key)) found.add(DifferenceKind.missing, flow);
    });
    return isListedAgain ? found : null;
  }

  /** @returns whether the member has sent all pages */
  async #list(member: string, visit: (key: string, flow: FlowRecord) => void): Promise<boolean> {
    for (let cursor = 0; cursor >= 0; ) {
      const page = await this.#readPage(member, this.#index, cursor);
      if (page === null) return false;
      for (const flow of unpackFlows(page.rows)) visit(this.#probe.set(flow).text(), flow);
      this.#index = page.index;
      cursor = page.cursor;
    }
    return true;
  }
}

const writers = [new OperationWriter(), new OperationWriter()] as const;

/** `FlowAttribute` bits, times apart, that only one record has or both have in different values. */
function differentAttributes(left: FlowFields, right: FlowFields): number {
  const all = (left.attributes | right.attributes) & ~FlowAttribute.timeout;
  if (isSame(left, right, all)) return 0;
  const bits = Object.values(FlowAttribute).filter((bit) => all & bit && !isSame(left, right, bit));
  return bits.reduce((set, bit) => set | bit, 0);
}

/** Whether two records are the same bytes in the log as far as these attributes go. */
function isSame(left: FlowFields, right: FlowFields, attributes: number): boolean {
  return Buffer.compare(packed(0, left, attributes), packed(1, right, attributes)) === 0;
}

function packed(which: 0 | 1, flow: FlowFields, attributes: number): Uint8Array {
  const writer = writers[which];
  const all = flow.attributes;
  writer.reset();
  flow.attributes = all & attributes;
  writer.create(flow);
  flow.attributes = all;
  return writer.view();
}
