import { FlowKeyProbe } from '@raftwall/flow-table';
import { expect, it } from 'vitest';
import { PendingRecords } from '../../src/replication/data-thread/records/pending-records.ts';
import { flowOf } from '../support/flows.ts';

it('finds records whose hashes collide, and visits them by age, after any removal', () => {
  const [records, key] = [new PendingRecords(8), new FlowKeyProbe({ words: () => 7 })];
  const model = new Map();
  for (let step = 1; step < 300; step += 1) {
    const sport = (step * step) % 23;
    const flow = flowOf({ sport });
    const known = records.find(key.set(flow));
    expect(known).toBe(model.get(sport));
    model.delete(sport);
    if (known && step % 3 > 0) records.remove(known);
    else model.set(sport, records.add(key, 0, { flow, generation: step, revision: 0 }));
    const visited = [];
    records.forEach((it) => void visited.push(it.generation));
    expect(visited).toEqual([...model.values()].map((it) => it.generation));
  }
  records.forEach((it) => void records.remove(it));
  expect(records.size).toBe(0);
});
