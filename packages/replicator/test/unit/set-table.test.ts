import { expect, it } from 'vitest';
import { ClusterState } from '../../src/cluster/log/cluster-state.ts';
import { CommandKind, decodeCommand, encodeCommand } from '../../src/cluster/log/command.ts';
import {
  deleted,
  encodeRows,
  Operation,
  SetMerge,
  SetTable,
  Source,
  setLimits,
} from '../../src/cluster/log/sets/index.ts';

const set = 'ipset s\nhash:ip';
const element = { value: '', expiresMs: Number.POSITIVE_INFINITY, timeoutMs: 0, errorMs: 0 };
let sequence = 0;
const batchOf = (tag, keys, more = {}) => ({
  ...{ node: 'fw1', run: 'r', sequence: ++sequence, atMs: 1e6, wallMs: 0, declared: [set], set },
  rows: encodeRows(new Map(keys.map((key) => [key, { ...element, tag }]))),
  ...more,
});
const apply = (table, batch) => table.apply(batch, batch.sequence, ['fw1', 'fw2']);

it('a batch that is repeated after a delete brings nothing back, also after a restart', () => {
  const state = new ClusterState();
  const added = batchOf(Operation.add, ['\0\xff']);
  state.raiseFeatureLevel({ level: 3 });
  const revise = () =>
    state.reviseSettings({ revision: 1, atMs: 1, by: 'root', summary: '', sections: '{}' }).kind;
  expect([revise(), revise()]).toEqual(['accepted', 'refused']);
  apply(state.sets, added);
  apply(state.sets, batchOf(Operation.delete, ['\0\xff'], { node: 'fw2' }));
  const { sets, settings } = ClusterState.decode(state.encode());
  apply(sets, added);
  expect([sets.sets.get(set).rows.get('\0\xff'), settings]).toMatchObject([
    deleted,
    state.settings,
  ]);
});

it('a full table refuses elements and forgets deletes, and a member that was away still brings none back', () => {
  const table = new SetTable();
  apply(
    table,
    batchOf(
      Operation.add,
      Array.from({ length: setLimits.elements + 1 }, (_, at) => `${at}`),
    ),
  );
  const [stored, index] = [table.sets.get(set), sequence];
  expect(stored.rows.size).toBe(setLimits.elements);
  apply(table, batchOf(Operation.delete, ['7']));
  apply(table, batchOf(Operation.add, ['new'], { atMs: 2e6 }));
  expect([stored.rows.has('7'), stored.rows.has('new')]).toEqual([false, true]);
  const merge = new SetMerge();
  merge.known.set('7', element);
  merge.join(stored, { kind: 'reloaded', index }, 0, (keys) => keys);
  expect([merge.wanted('7', 0), merge.hasUnsent]).toEqual([deleted, false]);
});

it('elements stay until no firewall lists their set', () => {
  const table = new SetTable();
  apply(table, batchOf(Operation.add, ['a']));
  apply(table, batchOf(0, [], { node: 'fw2', declared: ['ipset s\n'] }));
  apply(table, batchOf(0, [], { declared: [] }));
  expect(table.sets.get(set).rows.size).toBe(1);
  apply(table, batchOf(0, [], { node: 'fw2', declared: [] }));
  expect(table.sets.size).toBe(0);
});

it('after a restart, an element that the first dump has skipped is not deleted', () => {
  const [table, merge] = [new SetTable(), new SetMerge()];
  apply(table, batchOf(Operation.add, ['skipped', 'gone']));
  merge.join(table.sets.get(set), { kind: 'same', index: sequence }, 0, () => ['gone']);
  expect([...merge.take(9).keys()]).toEqual(['gone']);
});

it.for([
  { knowsSources: false, left: ['declared'] },
  { knowsSources: true, left: ['guessed'] },
])('boots delete the rows that their release takes for declared: %o', ({ knowsSources, left }) => {
  const table = new SetTable();
  const rowFrom = (source) => [source, { ...element, tag: Operation.add, source: Source[source] }];
  apply(table, batchOf(0, [], { rows: encodeRows(new Map(['guessed', 'declared'].map(rowFrom))) }));
  const batch = batchOf(0, [], { bootIndex: sequence, knowsSources });
  apply(table, decodeCommand(encodeCommand({ kind: CommandKind.sets, batch })).batch);
  const live = [...table.sets.get(set).rows].filter(([, it]) => it.expiresMs > 0);
  expect(live.map(([key]) => key)).toEqual(left);
});
