import { FlowTable, OperationWriter } from '@raftwall/flow-table';
import { beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';
import { ClusterState } from '../../src/cluster/log/cluster-state.ts';
import { FlowListing } from '../../src/operator/flows/flow-listing.ts';
import { GroupSelectors } from '../../src/replication/flows/group-selectors.ts';
import type { FlowView } from '../../src/views/admin-port.ts';
import { flowOf } from '../support/flows.ts';
import { ManualClock } from '../support/manual-clock.ts';

const flows = 20_000;
/** Rows of a page of the whole listing, as the API asks for them. */
const pageSize = 256;
const groups = [{ name: 'default', select: null, virtualAddresses: [] }];

const clock = new ManualClock();
const table = new FlowTable({}, { nowMs: () => clock.nowMs() });
const listing = new FlowListing({
  options: { cluster: 'test', node: 'fw1', version: '0', groups },
  dependencies: { table, clock, state: new ClusterState() },
  selectors: new GroupSelectors(groups),
});
const reads = vi.spyOn(table, 'read');

beforeAll(() => {
  const writer = new OperationWriter();
  for (let number = 0; number < flows; number += 1) {
    const src = `10.${number >>> 16}.${(number >>> 8) & 255}.${number & 255}`;
    writer.create(flowOf({ src, mark: number }));
    if (number % 1_000 < 999) continue;
    table.apply(writer.view());
    writer.reset();
  }
});

beforeEach(() => {
  reads.mockClear();
});

/** A table of any size: what is asked for decides what is done. */
describe('a listing of a large table', () => {
  it('reads one page of it for some flows, wherever they begin', async () => {
    const found: FlowView[] = [];
    for await (const page of listing.pages({ limit: 100 }, pageSize)) found.push(...page);
    expect(found).toHaveLength(100);
    expect(reads).toHaveBeenCalledTimes(pageSize);
    reads.mockClear();
    const { flows: page, next } = await listing.page({}, 10_000, 100);
    expect(page).toHaveLength(100);
    expect(next).not.toBeNull();
    expect(reads).toHaveBeenCalledTimes(101);
  });

  it('reads and makes no more than its reader has taken: a slow one costs no memory', async () => {
    const pages = listing.pages({}, pageSize);
    const iterator = pages[Symbol.asyncIterator]();
    for (let taken = 1; taken <= 10; taken += 1) {
      const { value } = await iterator.next();
      expect(value).toHaveLength(pageSize);
      expect(reads).toHaveBeenCalledTimes(taken * pageSize);
    }
    await iterator.return?.();
    expect(reads).toHaveBeenCalledTimes(10 * pageSize);
  });

  it('gives every flow once, and lets others have the loop between two pages', async () => {
    let turns = 0;
    let isOver = false;
    const count = (): void => {
      turns += 1;
      if (!isOver) setImmediate(count);
    };
    setImmediate(count);
    const marks = new Set<number>();
    let pages = 0;
    for await (const page of listing.pages({}, pageSize)) {
      pages += 1;
      for (const { mark } of page) marks.add(mark);
    }
    isOver = true;
    expect(marks.size).toBe(flows);
    expect(pages).toBeGreaterThanOrEqual(flows / pageSize);
    expect(turns).toBeGreaterThanOrEqual(pages - 1);
  });

  it('ends a search that nobody wants any more, and says how far it came', async () => {
    const unwanted = new AbortController();
    const search = listing.page({ mark: flows }, 0, 100, unwanted.signal);
    unwanted.abort();
    expect(await search).toEqual({ flows: [], next: pageSize });
    expect(reads).toHaveBeenCalledTimes(pageSize);
  });

  it('looks everywhere for what is rare, and finds it', async () => {
    const { flows: found } = await listing.page(
      { src: '10.0.64.0/24', mark: 64 * 256 + 7 },
      0,
      100,
    );
    expect(found).toMatchObject([{ original: { src: '10.0.64.7' } }]);
    expect(reads).toHaveBeenCalledTimes(flows);
  });
});
