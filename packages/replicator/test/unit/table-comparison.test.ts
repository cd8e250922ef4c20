import { FlowTable, OperationWriter } from '@raftwall/flow-table';
import { describe, expect, it } from 'vitest';
import { pageOfRows, TableComparison } from '../../src/health/verify/table-comparison.ts';
import { KeyRanges } from '../../src/replication/flows/key-ranges.ts';
import {
  DifferenceKind,
  DifferenceList,
  decodeDifferences,
} from '../../src/replication/resync/difference-list.ts';
import { flowOf } from '../support/flows.ts';

const INDEX = 10;

const allRanges = () => new KeyRanges(new Uint8Array(32).fill(255));

/** The tables of two members that apply the same log. */
class Members {
  readonly tables = {
    reference: new FlowTable({}, { nowMs: () => 0 }),
    member: new FlowTable({}, { nowMs: () => 0 }),
  };
  index = 5;
  pages = 0;

  constructor(flows: number) {
    for (let sport = 1; sport <= flows; sport += 1)
      this.commit((it) => it.create(flowOf({ sport })));
    this.index = INDEX + 1;
  }

  commit(fill: (writer: OperationWriter) => void, tables = Object.values(this.tables)): void {
    const writer = new OperationWriter();
    fill(writer);
    for (const table of tables)
      table.apply(writer.view(), (slot) => table.setLocalIndex(slot, this.index));
  }

  /** Changes the member's table before the barrier. */
  spoil(fill: (writer: OperationWriter) => void): void {
    const { index } = this;
    this.index = INDEX;
    this.commit(fill, [this.tables.member]);
    this.index = index;
  }

  compare({ namedMax = 100, ranges = allRanges(), beforePage = () => {} } = {}) {
    const comparison = new TableComparison(async (id, afterIndex, cursor) => {
      this.pages += 1;
      beforePage();
      const request = { ranges: ranges.bytes, barrierIndex: INDEX, afterIndex, cursor };
      return { ...pageOfRows(this.tables[id], request), index: this.index };
    });
    return comparison.run('reference', 'member', namedMax);
  }
}

function textsOf({ named }: DifferenceList): string[] {
  return named.map(({ kind, flow }) => `${kind} ${flow.originalL4 >>> 16}`);
}

describe('comparison of tables flow by flow', () => {
  /** Before each page, the log deletes, changes, replaces and creates flows all over the table. */
  const churn = (members: Members) => () => {
    members.index += 1;
    for (const first of [100, 4_100, 8_100]) {
      const sport = first + 10 * members.pages;
      members.commit((writer) => {
        writer.delete(flowOf({ sport }));
        writer.update(flowOf({ sport: sport + 1, mark: 9 }));
        writer.create(flowOf({ sport: sport + 2, mark: 3 }));
        writer.create(flowOf({ sport: sport + 20_000 }));
      });
    }
  };

  it('finds tables equal that the log changes between any two pages', async () => {
    const members = new Members(9_000);
    expect(textsOf(await members.compare({ beforePage: churn(members) }))).toEqual([]);
    expect(members.pages).toBeGreaterThan(6);
  });

  it('finds the real differences among such changes', async () => {
    const members = new Members(9_000);
    members.spoil((writer) => {
      writer.create(flowOf({ sport: 15_000 }));
      writer.delete(flowOf({ sport: 7 }));
      writer.update(flowOf({ sport: 8, mark: 5 }));
    });
    const found = await members.compare({ beforePage: churn(members) });
    expect(textsOf(found).sort()).toEqual(['1 7', '2 15000', '3 8']);
  });

  it('counts all differences and names the first', async () => {
    const members = new Members(40);
    members.spoil((writer) => {
      for (let sport = 1; sport <= 10; sport += 1) writer.delete(flowOf({ sport }));
      writer.create(flowOf({ sport: 77 }));
      writer.update(flowOf({ sport: 20, mark: 5 }));
    });
    const found = await members.compare({ namedMax: 5 });
    expect(found).toMatchObject({ missing: 10, extra: 1, different: 1 });
    expect(found.named.length).toBe(5);
  });

  it('looks at no other key ranges than those asked for', async () => {
    const members = new Members(40);
    members.spoil((writer) => writer.create(flowOf({ sport: 77 })));
    const { member } = members.tables;
    const range = member.keyRange(member.find(flowOf({ sport: 77 })));
    const ranges = allRanges();
    ranges.bytes[range >>> 3]! &= ~(1 << (range & 7));
    expect((await members.compare({ ranges })).count).toBe(0);
  });

  it('has no result if a member stops answering', async () => {
    const comparison = new TableComparison(async () => null);
    expect(await comparison.run('reference', 'member', 1)).toBeNull();
  });
});

describe('encoded differences', () => {
  it('come back as they went in', () => {
    const list = new DifferenceList(9);
    list.add(DifferenceKind.missing, flowOf({ sport: 1 }));
    list.add(DifferenceKind.different, flowOf({ sport: 2, mark: 4 }), 8);
    expect(decodeDifferences(list.encode())).toEqual(list.named);
  });

  it('are refused where they are none', () => {
    expect(() => decodeDifferences(new Uint8Array([0x91, 1]))).toThrow('not a list of differences');
    expect(decodeDifferences(new Uint8Array(0))).toEqual([]);
  });
});

describe('key ranges', () => {
  it('are taken up to a number of flows, but at least one', () => {
    const words = new Uint32Array(256 * 5);
    for (const [range, flows] of [
      [3, 50],
      [7, 60],
      [200, 70],
    ] as const)
      words[range * 5] = flows;
    const bytes = new Uint8Array(words.buffer);
    const different = KeyRanges.inWhichDiffer(bytes, new Uint8Array(bytes.length));
    expect([3, 7, 200].map((it) => different.has(it))).toEqual([true, true, true]);
    expect(different.size).toBe(3);
    expect(different.within(110, bytes).size).toBe(2);
    expect(different.within(10, bytes).size).toBe(1);
  });
});
