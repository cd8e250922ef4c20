import { Registry } from 'prom-client';
import { expect, it, onTestFinished, vi } from 'vitest';
import { buildApp } from '../../src/app.ts';
import { DEFAULT_LIMITS } from '../../src/options.ts';
import { FakeNode } from '../fixtures/fake-node.ts';

const DAY_MS = 86_400_000;

it('the API sets no timer by the wall clock, which NTP may step during the start', async () => {
  let nowMs = Date.now();
  vi.spyOn(Date, 'now').mockImplementation(() => (nowMs -= 30 * DAY_MS));
  const timers = vi.spyOn(globalThis, 'setTimeout');
  onTestFinished(() => void vi.restoreAllMocks());
  const app = await buildApp({
    node: new FakeNode(),
    registry: new Registry(),
    limits: DEFAULT_LIMITS,
    access: { kind: 'administrator' },
    config: {},
    shutDown: null,
    dashboardFiles: {},
    stopping: new AbortController().signal,
    logger: null,
    nowMs: () => 0,
    serverFactory: null,
  });
  await app.ready();
  await app.close();
  const delaysMs = timers.mock.calls.map(([, delayMs]) => delayMs ?? 0);
  expect(delaysMs.filter((it) => it > DAY_MS)).toEqual([]);
});
