import { once } from 'node:events';
import net from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { Member } from './pair.ts';

/** a reaches b through a relay that can fall silent, and directly on b's backup address. */
async function linkedPair() {
  const limits = {
    linkProbeMs: 20,
    linkStableMs: 300,
    idleTimeoutMs: 600,
    handshakeTimeoutMs: 300,
  };
  const a = await new Member('a', { limits }).start();
  const b = await new Member('b', { limits }).start();
  const link = { isSilent: false };
  const relay = net.createServer({ noDelay: true }, (near) => {
    const far = net.connect({ port: b.transport.port, host: '127.0.0.1', noDelay: true });
    for (const [from, to] of [
      [near, far],
      [far, near],
    ]) {
      from.on('data', (data) => link.isSilent || to.write(data));
      from.on('error', () => to.destroy()).on('close', () => to.destroy());
    }
  });
  await once(relay.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(async () => {
    relay.close();
    await Promise.all([a.transport.stop(), b.transport.stop()]);
  });
  a.transport.setPeers(new Map([['b', `127.0.0.1:${relay.address().port}`]]));
  b.knows(a).transport.setBackupAddresses(new Map([['b', [`127.0.0.2:${b.transport.port}`]]]));
  await expect.poll(() => a.transport.isReachable('b') && b.transport.isReachable('a')).toBe(true);
  return {
    a,
    b,
    link,
    states: () =>
      a.transport
        .linksOf('b')
        .map((it) => it.state)
        .join(),
  };
}

it('leaves a silent link without losing a heartbeat, and returns to it', async () => {
  const { a, b, link, states } = await linkedPair();
  await expect.poll(states).toBe('in-use,spare');
  link.isSilent = true;
  await expect.poll(states).toBe('down,in-use');
  link.isSilent = false;
  await expect.poll(states).toBe('in-use,spare');
  link.isSilent = true;
  a.transport.send({ kind: 'heartbeat', from: 'a', to: 'b', term: 1, commit: 0, readRound: 0 });
  await expect.poll(() => b.received).toHaveLength(1);
  b.transport.setBackupAddresses(new Map());
  await expect.poll(states).toBe('');
});
