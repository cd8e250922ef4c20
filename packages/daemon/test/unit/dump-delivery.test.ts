import { FlowAttribute, FlowRecord } from '@raftwall/flow-table';
import type { KernelEntryCursor } from '@raftwall/replicator';
import { afterEach, expect, it, vi } from 'vitest';
import { DumpDelivery } from '../../src/kernel/dump-delivery.ts';

const secondsLeft = 100;
const pages = 20;
const flowsPerPage = 150;

afterEach(() => vi.restoreAllMocks());

/** A page as the kernel's socket gives it: one cell, gone when it has been read. */
function pageOf(first: number): KernelEntryCursor {
  const entry = new FlowRecord();
  let next = first;
  return {
    entry,
    next: () => {
      entry.family = 2;
      entry.originalL4 = next;
      entry.attributes = FlowAttribute.timeout;
      entry.timeoutSeconds = secondsLeft;
      next += 1;
      return next <= first + flowsPerPage;
    },
  };
}

function takeAll(delivery: DumpDelivery): void {
  for (let page = 0; page < pages; page += 1) delivery.take(pageOf(page * flowsPerPage));
}

const all = Array.from({ length: pages * flowsPerPage }, (_, flow) => flow);

it('a reader that needs no time has each page at once', () => {
  const seen: number[] = [];
  const delivery = new DumpDelivery((page) => {
    while (page.next()) seen.push(page.entry.originalL4);
  });
  takeAll(delivery);
  expect(seen).toEqual(all);
});

it('what comes while the reader is busy is kept in order, and has less time left when it is read', async () => {
  const seen: number[] = [];
  const left = new Set<number>();
  const free: (() => void)[] = [];
  const delivery = new DumpDelivery((page) => {
    while (page.next()) {
      seen.push(page.entry.originalL4);
      left.add(page.entry.timeoutSeconds);
    }
    return free.length === 0 ? new Promise((resolve) => free.push(resolve)) : undefined;
  });
  takeAll(delivery);
  expect(seen.length).toBe(flowsPerPage);

  const nowMs = performance.now();
  vi.spyOn(performance, 'now').mockReturnValue(nowMs + 7_000);
  free[0]?.();
  await delivery.done();
  expect(seen).toEqual(all);
  expect([...left]).toEqual([secondsLeft, secondsLeft - 7]);
});

it('tells what the reader has thrown', async () => {
  const delivery = new DumpDelivery(() => Promise.reject(new Error('no log')));
  takeAll(delivery);
  await expect(delivery.done()).rejects.toThrow('no log');
});

it('what was not read when a dump broke off is forgotten', async () => {
  const read: number[] = [];
  const free: (() => void)[] = [];
  const delivery = new DumpDelivery((page) => {
    while (page.next()) read.push(page.entry.originalL4);
    return new Promise((resolve) => free.push(resolve));
  });
  takeAll(delivery);
  free[0]?.();
  // Even a page whose turn has come already.
  await Promise.resolve();
  delivery.abandon();
  await delivery.done();
  expect(read).toEqual(all.slice(0, flowsPerPage));
});
