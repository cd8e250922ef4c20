import { FlowKeyProbe, FlowRecord } from '@raftwall/flow-table';
import { expect, it } from 'vitest';
import { KeyQueue } from '../../src/replication/flows/key-queue.ts';

const MEBIBYTE = 1024 * 1024;

function fill(queue: KeyQueue, flows: number): void {
  const key = new FlowKeyProbe();
  const record = new FlowRecord();
  for (let flow = 0; flow < flows; flow += 1) {
    record.originalL4 = flow;
    record.family = flow % 3 === 0 ? 10 : 2;
    if (!queue.push(key.set(record))) expect.fail(`flow ${flow} was refused`);
  }
}

it('a queue that held a whole table gives the keys back in order, and then its memory', () => {
  const flows = 200_000;
  const queue = new KeyQueue(16 * MEBIBYTE);
  const atRest = queue.byteLength;
  fill(queue, flows);
  expect(queue.byteLength).toBeGreaterThan(2 * MEBIBYTE);

  const into = new FlowKeyProbe();
  let inOrder = 0;
  while (queue.shift(into)) if (into.words[into.length - 1] === inOrder) inOrder += 1;

  expect(inOrder).toBe(flows);
  expect(queue.byteLength).toBe(atRest);
});

it('a queue that seldom holds much keeps its buffer', () => {
  const queue = new KeyQueue(16 * MEBIBYTE);
  fill(queue, 20_000);
  const grown = queue.byteLength;
  queue.clear();
  expect(queue.byteLength).toBe(grown);
});
