import { once } from 'node:events';
import net from 'node:net';
import { afterEach, expect, it, vi } from 'vitest';
import { Contacts } from '../../../src/transport/contacts.ts';
import { noteBytesMax, type TcpTransportOptions } from '../../../src/transport/index.ts';
import { eventually, Member } from './pair.ts';

const members: Member[] = [];
afterEach(() => Promise.all(members.splice(0).map(({ transport }) => transport.stop())));

async function start(id: string, options: Partial<TcpTransportOptions> = {}): Promise<Member> {
  const member = await new Member(id, options).start();
  members.push(member);
  return member;
}

const failureOf = ({ transport }: Member, peer: string) => transport.contactOf(peer).failure;

it('keeps the last connection error of a peer until it is connected again', async () => {
  const [a, b] = [await start('a'), await start('b')];
  const { address } = b;
  a.knows(b);
  await eventually(() => a.transport.isReachable('b'));
  expect(failureOf(a, 'b')).toBeNull();
  await b.transport.stop();
  await expect
    .poll(() => failureOf(a, 'b'))
    .toMatchObject({ reason: 'network', code: 'ECONNREFUSED' });
  expect(a.transport.contactOf('b').silentMs).not.toBeNull();
  const wrong = await start('b', { listen: address, clusterId: 'other' });
  await expect.poll(() => failureOf(a, 'b')?.reason).toBe('cluster-id');
  expect(failureOf(a, 'b')?.message).toContain('a has cluster name c, but b has other');
  await wrong.transport.stop();
  await start('b', { listen: address });
  await expect.poll(() => failureOf(a, 'b')?.reason).toBe('incarnation');
  await a.transport.forgetPeer('b');
  await expect.poll(() => failureOf(a, 'b')).toBeNull();
});

it('a peer that accepts connections and does not answer is silent', async () => {
  const server = net.createServer((socket) => socket.resume().on('error', () => undefined));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const a = await start('a', { limits: { connectTimeoutMs: 100 } });
  a.transport.setPeers(new Map([['b', `127.0.0.1:${(server.address() as net.AddressInfo).port}`]]));
  await expect
    .poll(() => a.transport.contactOf('b'))
    .toMatchObject({ failure: { reason: 'silent' }, silentMs: null });
  server.close();
});

it('both ends see a connection that works in one direction only', async () => {
  const limits = { idleTimeoutMs: 300 };
  const [a, b] = [await start('a', { limits }), await start('b', { limits })];
  a.knows(b);
  await expect.poll(() => a.transport.contactOf('b').isOutboundOnly).toBe(true);
  await expect.poll(() => b.transport.contactOf('a').inboundHost).toBe('127.0.0.1');
  b.knows(a);
  await expect
    .poll(() => a.transport.contactOf('b'))
    .toMatchObject({ isOutboundOnly: false, inboundHost: '127.0.0.1' });
});

it('a note arrives at once when it is sent, and one that is too long never does', async () => {
  const limits = { idleTimeoutMs: 600_000 };
  const [a, b] = [await start('a', { limits }), await start('b', { limits })];
  a.knows(b);
  await eventually(() => a.transport.isReachable('b'));
  b.note = 'well';
  b.transport.sendNote();
  await expect.poll(() => a.notes.get('b')).toBe('well');
  const frames = a.counts.of('receivedFramesTotal');
  b.note = 'x'.repeat(noteBytesMax + 1);
  b.transport.sendNote();
  await eventually(() => a.counts.of('receivedFramesTotal') > frames);
  expect([a.notes.get('b'), a.transport.isReachable('b')]).toEqual(['well', true]);
});

it.each([
  [100, 'closed'],
  [1500, 'silent'],
])('a peer that closes the connection %i ms after its last answer is %s', (afterMs, reason) => {
  const contacts = new Contacts(2000);
  const now = vi.spyOn(performance, 'now').mockReturnValue(0);
  contacts.onConnected('b');
  now.mockReturnValue(afterMs);
  contacts.onFailure('b', { reason: 'closed', code: '', message: 'closed' });
  now.mockRestore();
  expect(contacts.of('b', undefined).failure?.reason).toBe(reason);
});

it('a peer that has connected since the last failure has returned', () => {
  const contacts = new Contacts(1_000);
  const beforeMs = performance.now();
  contacts.onFailure('b', { reason: 'network', code: 'ECONNREFUSED', message: '' });
  const hasReturned = (acceptedAtMs) =>
    contacts.of('b', { remoteHost: '127.0.0.1', isLively: true, acceptedAtMs }).hasReturned;
  expect([beforeMs, performance.now() + 1].map(hasReturned)).toEqual([false, true]);
});
