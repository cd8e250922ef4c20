import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import tls from 'node:tls';
import { type SideChannelState, TcpTransport, type TcpTransportOptions } from 'raft-ts';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import {
  FrameReader,
  frameOf,
  linkMarker,
  messageBytesMax,
} from '../../src/data-thread/link-frames.ts';
import { issueCa, issueNode, newKey, type PkiFiles } from '../../src/setup/certificates.ts';
import { startThread } from '../support/test-thread.ts';

const name = `rwt${process.pid}`;
const namespace = `/run/netns/${name}`;
const directory = mkdtempSync(join(tmpdir(), 'links-'));

function filesOf(id: string, ca = 'ours'): PkiFiles {
  const path = (file: string): string => join(directory, `${ca}-${file}`);
  return { ca: path('ca'), caKey: path('ca-key'), cert: path(id), key: join(directory, 'key') };
}

beforeAll(async () => {
  execFileSync('ip', ['netns', 'add', name]);
  writeFileSync(filesOf('').key, newKey());
  for (const ca of ['ours', 'other']) {
    const files = filesOf('', ca);
    writeFileSync(files.caKey, newKey());
    writeFileSync(files.ca, await issueCa(ca, files.caKey));
    for (const id of 'abc') writeFileSync(filesOf(id, ca).cert, await issueNode(files, id, []));
  }
});
afterAll(() => {
  execFileSync('ip', ['netns', 'delete', name]);
  rmSync(directory, { recursive: true });
});

async function startMember(id: string, options: Partial<TcpTransportOptions>) {
  const { thread, seen } = await startThread(namespace);
  const side = { dials: 0, state: null as SideChannelState | null };
  const tcp = new TcpTransport(
    { clusterId: 'links', id, listen: '127.0.0.1:0', tls: filesOf(id), ...options },
    {
      incarnation: () => id.repeat(32),
      onPeerRefused: ({ message }) => seen.push(['refused', message]),
      sideProtocol: { name: 'setup', onConnection: (socket) => socket.end('welcome') },
      sideChannel: {
        marker: linkMarker,
        onConnection: (socket) => {
          side.dials++;
          thread.sideChannel.onConnection(socket);
        },
        onChange: (state) => {
          side.state = state;
          thread.sideChannel.onChange(state);
        },
      },
    },
  );
  await tcp.start(() => {});
  onTestFinished(() => tcp.stop());
  return { id, thread, seen, tcp, side };
}

async function startPair(options: Partial<TcpTransportOptions> = {}) {
  const [a, b] = await Promise.all([startMember('a', options), startMember('b', options)]);
  a.tcp.setPeers(new Map([['b', `127.0.0.1:${b.tcp.port}`]]));
  b.tcp.setPeers(new Map([['a', `127.0.0.1:${a.tcp.port}`]]));
  await expect.poll(() => a.tcp.isReachable('b') && b.tcp.isReachable('a')).toBe(true);
  expect(b.side.dials).toBe(0);
  const allow = (ids = ['a', 'b']): void => {
    for (const { thread } of [b, a]) thread.setPeers(ids);
  };
  const linked = (): string => [...b.thread.linkedPeers, ...a.thread.linkedPeers].join('');
  return { a, b, allow, linked };
}

it.each([
  ['TLS', {}],
  ['plain TCP', { tls: null, insecure: true }],
])('carries messages both ways over %s, until the member is removed', async (_, options) => {
  const { a, b, allow, linked } = await startPair(options);
  allow();
  await expect.poll(linked).toBe('ab');
  const messages = [1, 0, messageBytesMax, 20_000].map((length) => randomBytes(length));
  for (const [from, to] of [
    [a, b],
    [b, a],
  ] as const) {
    for (const bytes of messages) from.thread.post(['send', to.id, bytes]);
    await expect.poll(() => to.seen.length).toBe(messages.length);
    expect(to.seen.splice(0)).toEqual(messages.map((it) => [from.id, it.toString('latin1')]));
  }
  a.thread.post(['send', 'b', new Uint8Array(messageBytesMax + 1)]);
  b.tcp.setPeers(new Map());
  await expect.poll(linked).toBe('');
  a.thread.post(['send', 'b', messages[0]]);
  await expect.poll(() => a.seen.join(' ')).toBe('unsent,b unsent,b');
});

it('refuses a wrong name, CA or data directory at either end, and takes reloaded credentials', async () => {
  const { a, b, allow, linked } = await startPair();
  for (const { id, side, thread, tcp } of [a, b]) {
    const state = side.state!;
    const using = ({ cert }: PkiFiles) => ({
      pem: { ...state.pem!, cert: readFileSync(cert, 'utf8') },
    });
    for (const wrong of [
      using(filesOf('c')),
      using(filesOf(id, 'other')),
      { pem: null },
      { incarnation: 'f'.repeat(32) },
    ]) {
      allow([]);
      thread.sideChannel.onChange({ ...state, ...wrong });
      b.side.dials = 0;
      allow();
      await expect.poll(() => b.side.dials).toBeGreaterThan(2);
      expect(linked()).toBe('');
    }
    tcp.reloadTls();
    await expect.poll(linked).toBe('ab');
  }
  expect([...a.seen, ...b.seen]).toEqual([]);
});

it('still serves the ALPN protocol on the member port, and closes a silent connection', async () => {
  const { tcp } = await startMember('a', { limits: { connectTimeoutMs: 500 } });
  const address = { host: '127.0.0.1', port: tcp.port! };
  const client = tls.connect({ ...address, ALPNProtocols: ['setup'], rejectUnauthorized: false });
  expect(String(await once(client, 'data'))).toBe('welcome');
  await once(connect(address), 'close');
});

it('limits the backlog of a link that is stuck, and replaces the link', async () => {
  const { a, b, allow, linked } = await startPair();
  allow();
  await expect.poll(linked).toBe('ab');
  const cell = new Int32Array(new SharedArrayBuffer(4));
  b.thread.post(['hang', cell]);
  for (let count = 0; count < 16; count++)
    a.thread.post(['send', 'b', new Uint8Array(messageBytesMax)]);
  await expect.poll(() => a.seen).toContainEqual(['unsent', 'b']);
  await expect.poll(linked, { timeout: 10_000 }).toBe('a');
  Atomics.notify(cell, 0);
  await expect.poll(linked).toBe('ab');
});

it('limits unfinished handshakes, which do not keep a member out', async () => {
  const { b, allow, linked } = await startPair();
  b.thread.setPeers(['a']);
  let closed = 0;
  for (let count = 0; count < 40; count++) {
    const socket = connect(b.tcp.port!, '127.0.0.1').on('close', () => closed++);
    onTestFinished(() => void socket.destroy());
    socket.write(Uint8Array.of(linkMarker));
    await once(socket, 'data');
  }
  await expect.poll(() => closed).toBe(8);
  allow();
  await expect.poll(linked).toBe('ab');
});

it('reads frames in chunks of any size, and refuses a long one', () => {
  const texts = ['one', '', 'three', ''];
  const stream = Buffer.concat(texts.map((it) => frameOf(Buffer.from(it))));
  for (let size = 1; size <= stream.length; size++) {
    const read: Buffer[] = [];
    const reader = new FrameReader(5, (bytes) => read.push(bytes));
    for (let at = 0; at < stream.length; at += size) reader.push(stream.subarray(at, at + size));
    expect(read.map(String)).toEqual(texts);
    expect(reader.push(frameOf(new Uint8Array(6)))).toBe(false);
  }
});
