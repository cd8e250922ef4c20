import {
  FlowAttribute,
  FlowKeyProbe,
  OperationKind,
  OperationReader,
  OperationWriter,
} from '@raftwall/flow-table';
import { expect, it } from 'vitest';
import { PendingFlows, PendingKind } from '../../src/replication/capture/pending-flows.ts';
import { flowOf } from '../support/flows.ts';

function addTo(window: PendingFlows, sport: number, kind: number, mark: number): void {
  const flow = flowOf({ sport, mark });
  window.put(new FlowKeyProbe().set(flow), kind, flow);
}

function written(window: PendingFlows): readonly (readonly [number, number, number])[] {
  const writer = new OperationWriter();
  window.writeTo(writer);
  const reader = new OperationReader(writer.view());
  const operations: [number, number, number][] = [];
  while (reader.next()) {
    const { originalL4, mark } = reader.fields;
    operations.push([reader.kind, originalL4 >>> 16, mark]);
  }
  return operations;
}

it('a window that is written keeps what it did with each flow; the next one has its cells', () => {
  const first = new PendingFlows();
  for (let i = 0; i < 100; i += 1) addTo(first, 1000 + i, PendingKind.create, i);
  const next = new PendingFlows();
  next.takeCells(first);
  for (let i = 0; i < 150; i += 1) addTo(next, 1050 + i, PendingKind.update, 1000 + i);
  expect(written(next)).toEqual(
    Array.from({ length: 150 }, (_, i) => [OperationKind.update, 1050 + i, 1000 + i]),
  );
  for (let i = 0; i < 100; i += 1) {
    const cell = first.find(new FlowKeyProbe().set(flowOf({ sport: 1000 + i })));
    expect(first.kind(cell)).toBe(PendingKind.create);
  }
  // It begins anew without any.
  first.clear();
  addTo(first, 9, PendingKind.create, 7);
  expect(written(first)).toEqual([[OperationKind.create, 9, 7]]);
  expect(written(next)).toHaveLength(150);
});

it.each([
  ['a create keeps', PendingKind.create, [[OperationKind.create, 9, 7]]],
  [
    'a replace keeps',
    PendingKind.replace,
    [
      [OperationKind.delete, 9, 0],
      [OperationKind.create, 9, 7],
    ],
  ],
  [
    'a touch, which carries a time alone, has not',
    PendingKind.touch,
    [[OperationKind.update, 9, 0]],
  ],
])('K5 %s the mark that a later event lacks', (_, kind, operations) => {
  const window = new PendingFlows();
  addTo(window, 9, kind, 7);
  const later = flowOf({ sport: 9 });
  later.attributes = FlowAttribute.status;
  const probe = new FlowKeyProbe().set(later);
  window.merge(window.find(probe), probe, later);
  expect(written(window)).toEqual(operations);
});
