import { expect, it, onTestFinished, vi } from 'vitest';
import { connectedPair, eventually } from './pair.ts';

it('sends no ping on a lane whose messages the peer acknowledges', async () => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  // b makes no check of its own, so it sends a pong only for a ping.
  const [a, b] = await connectedPair(
    { limits: { idleTimeoutMs: 3000 } },
    { limits: { idleTimeoutMs: 60_000 } },
  );
  onTestFinished(async () => {
    await Promise.all([a.transport.stop(), b.transport.stop()]);
    vi.useRealTimers();
  });
  const send = (): void =>
    a.transport.send({ kind: 'heartbeat', from: 'a', to: 'b', term: 1, commit: 0, readRound: 0 });
  /** Makes one check of a, and returns the number of pongs that b sends for it. */
  async function pongsOfCheck(): Promise<number> {
    const [sent, received] = [a.counts.of('sentFramesTotal'), a.counts.of('receivedFramesTotal')];
    vi.advanceTimersByTime(1000);
    const pings = a.counts.of('sentFramesTotal') - sent;
    await eventually(() => a.counts.of('receivedFramesTotal') === received + pings);
    return pings;
  }
  await eventually(() => a.counts.of('receivedFramesTotal') === b.counts.of('sentFramesTotal'));
  // The first check also acknowledges the hellos of b.
  const received = a.counts.of('receivedFramesTotal');
  vi.advanceTimersByTime(1000);
  await eventually(() => a.counts.of('receivedFramesTotal') === received + 2);

  send();
  expect(await pongsOfCheck()).toBe(1);
  // The control lane has received nothing since the last check.
  send();
  expect(await pongsOfCheck()).toBe(2);
  expect(await pongsOfCheck()).toBe(2);
});
