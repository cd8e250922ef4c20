import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { eventually, Member } from './pair.ts';

it('a peer that comes back and dials is dialled, however long the wait has grown', async () => {
  let attempts = 0;
  const absent = createServer((socket) => {
    attempts += 1;
    socket.destroy();
  }).listen(0, '127.0.0.1');
  await once(absent, 'listening');
  const listen = `127.0.0.1:${(absent.address() as AddressInfo).port}`;
  const a = await new Member('a', {
    limits: { reconnectMsMin: 8, reconnectMsMax: 60_000 },
  }).start();
  onTestFinished(() => a.transport.stop());
  a.transport.setPeers(new Map([['b', listen]]));
  // Eleven on each lane: the next ones are six seconds away.
  await eventually(() => attempts === 22);
  await once(absent.close(), 'close');

  const b = await new Member('b', { listen }).start();
  onTestFinished(() => b.transport.stop());
  b.knows(a);

  await expect.poll(() => a.transport.isReachable('b'), { timeout: 4_000 }).toBe(true);
});
