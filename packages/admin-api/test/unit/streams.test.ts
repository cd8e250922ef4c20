import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { FlowEvent } from '@raftwall/replicator';
import { Registry } from 'prom-client';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { AdminApi } from '../../src/admin-api.ts';
import { AdminClient } from '../../src/client/admin-client.ts';
import { UnreachableError } from '../../src/client/errors.ts';
import { linesOf } from '../../src/client/lines.ts';
import { NodeTransport } from '../../src/client/node-transport.ts';
import { readText, type Transport } from '../../src/client/transport.ts';
import type { AdminApiOptions } from '../../src/options.ts';
import { FakeNode, sampleFlow } from '../fixtures/fake-node.ts';

// Schema compilers start slowly on a busy machine.
vi.setConfig({ testTimeout: 60_000 });

let directory = '';
let socket = '';
let node: FakeNode;
let api: AdminApi | null = null;

beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'raftwall-events-'));
  socket = join(directory, 'raftwall.sock');
  node = new FakeNode();
});

afterEach(async () => {
  await api?.stop();
  await rm(directory, { recursive: true });
});

async function startApi(options: Pick<AdminApiOptions, 'limits'> = {}): Promise<AdminApi> {
  api = new AdminApi(
    { socket, listen: null, tls: null, tokensFile: null, dashboardFiles: {}, ...options },
    { node, registry: new Registry(), config: {}, logger: null },
  );
  await api.start();
  return api;
}

const transport = () => new NodeTransport({ socketPath: socket });
const client = () => new AdminClient(transport());

async function all<T>(items: AsyncIterable<T>): Promise<T[]> {
  const got: T[] = [];
  for await (const item of items) got.push(item);
  return got;
}

describe('the whole listing of flows', () => {
  it('is written in small slices, and only as far as its reader reads: a stalled one costs no memory', async () => {
    await startApi();
    let taken = 0;
    const flow = sampleFlow();
    vi.spyOn(node, 'flows').mockImplementation(async function* (_query, pageSize) {
      expect(pageSize).toBeLessThanOrEqual(64);
      for (; ; taken += pageSize) yield Array.from({ length: pageSize }, () => flow);
    });
    const stopped = new AbortController();
    const { body } = await transport().send({
      ...{ path: '/v1/flows', accept: 'application/x-ndjson', signal: stopped.signal },
    });
    const rest = async (): Promise<number> => {
      for (let before = -1; before !== taken; await sleep(300)) before = taken;
      return taken;
    };
    const atFirst = await rest();
    expect(atFirst).toBeLessThan(10_000);
    const lines = linesOf(body);
    for (let read = 0; read < 20_000; read += 1) await lines.next();
    expect(await rest()).toBeLessThan(20_000 + 2 * atFirst);
    stopped.abort();
  });
});

describe('events of the node', () => {
  it('begins with the last events where they are asked for, and goes on without a gap', async () => {
    const api = await startApi();
    const event = (atMs: number) => ({ atMs, kind: 'role', message: '', details: {} }) as const;
    for (const atMs of [1, 2, 3]) node.emit(event(atMs));
    const reading = all(client().events(undefined, { recent: 2 }));
    await expect.poll(() => node.listeners.size).toBe(1);
    node.emit(event(4));
    expect(await client().recentEvents()).toEqual([1, 2, 3, 4].map(event));
    await api.stop();
    expect(await reading).toEqual([2, 3, 4].map(event));
  });

  it('cuts a reader of events off that does not keep up, and counts it', async () => {
    await startApi({ limits: { eventBacklogBytesMax: 1000 } });
    const stream = await transport().send({ path: '/v1/events' });
    await expect.poll(() => node.listeners.size).toBe(1);
    const message = 'x'.repeat(100_000);
    // The socket takes some of it before anything waits here.
    while (node.listeners.size > 0) {
      node.emit({ atMs: 0, kind: 'role', message, details: {} });
      await new Promise(setImmediate);
    }
    expect(await client().metrics()).toContain('raftwall_api_event_readers_cut_off_total 1\n');
    await expect(readText(stream.body)).rejects.toThrow(UnreachableError);
  });
});

describe('a stream of events that has become silent', () => {
  beforeEach(() => void vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] }));
  afterEach(() => void vi.useRealTimers());

  it('ends, as nobody says it when a machine or the way to it is gone', async () => {
    const event = { atMs: 1, kind: 'role', message: '', details: {} };
    const server = createServer((connection) => {
      connection.on('error', () => undefined);
      const data = `data: ${JSON.stringify(event)}\n\n`;
      connection.write('HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n');
      connection.write(`${data.length.toString(16)}\r\n${data}\r\n`);
    });
    await once(server.listen(socket), 'listening');
    const events = client().events();
    expect((await events.next()).value).toEqual(event);
    const end = events.next().catch((error: unknown) => error);
    await vi.advanceTimersByTimeAsync(46_000);
    expect(await end).toBeInstanceOf(UnreachableError);
    expect(String(await end)).toContain('timed out');
    server.close();
  });

  it('goes on while there are signs of life', async () => {
    const send: Transport['send'] = async ({ signal }) => ({
      body: (async function* () {
        for (let signs = 0; signs < 5; signs += 1) {
          await new Promise((resolve) => setTimeout(resolve, 40_000));
          signal?.throwIfAborted();
          yield Buffer.from(': alive\n\n');
        }
      })(),
      header: () => null,
    });
    const reading = all(new AdminClient({ send }).events());
    await vi.advanceTimersByTimeAsync(5 * 40_000);
    expect(await reading).toEqual([]);
    expect(vi.getTimerCount()).toBe(0);
  });
});

describe('events of flows', () => {
  it('tells of flows that match, and of gaps', async () => {
    const api = await startApi();
    const reading = all(client().flowEvents({ proto: 'tcp', mark: 7 }));
    await expect.poll(() => node.watchers.size).toBe(1);
    const event = (kind: 'new' | 'destroy', mark: number) =>
      ({ kind, atMs: 5, flow: sampleFlow({ mark }) }) as const;
    const gap = { kind: 'gap', atMs: 6, missed: null } as const;
    node.tell(event('new', 7), event('new', 8), gap);
    node.tell(event('destroy', 7));
    expect(await client().metrics()).toContain('raftwall_api_event_streams 1\n');
    await api.stop();
    expect(await reading).toEqual([event('new', 7), gap, event('destroy', 7)]);
    expect(node.watchers.size).toBe(0);
  });

  it('tells a slow reader of flows how much it has missed, once it has caught up, and counts it', async () => {
    const eventBacklogBytesMax = 1 << 17;
    const api = await startApi({ limits: { eventBacklogBytesMax } });
    const stream = await transport().send({
      path: '/v1/flows/events',
    });
    await expect.poll(() => node.watchers.size).toBe(1);
    const batch = Array.from({ length: 100 }, (_, mark) => {
      return { kind: 'update', atMs: 0, flow: sampleFlow({ mark }) } as const;
    });
    const missed = async () =>
      Number(/raftwall_api_flow_events_missed_total (\d+)/.exec(await client().metrics())?.[1]);
    let told = 0;
    while ((await missed()) === 0) {
      node.tell(...batch);
      told += batch.length;
    }
    const left = await missed();
    // What waits is read, and so there is room for the word of the gap.
    const got: FlowEvent[] = [];
    for await (const line of linesOf(stream.body)) {
      if (!line.startsWith('data: ')) continue;
      got.push(JSON.parse(line.slice('data: '.length)));
      if (got.at(-1)?.kind === 'gap') void api.stop();
    }
    expect(got.at(-1)).toMatchObject({ kind: 'gap', missed: left });
    expect(got.length - 1 + left).toBe(told);
  });

  it('has room for so many who watch flows, and refuses filters that are none', async () => {
    await startApi({ limits: { flowWatchersMax: 1 } });
    const control = new AbortController();
    const first = all(client().flowEvents({}, control.signal));
    await expect.poll(() => node.watchers.size).toBe(1);
    await expect(all(client().flowEvents())).rejects.toMatchObject({ problem: 'busy' });
    control.abort();
    await expect(first).rejects.toThrow(UnreachableError);
    await expect.poll(() => node.watchers.size).toBe(0);
    const bad = all(client().flowEvents({ src: '10.0.0.0/33' }));
    await expect(bad).rejects.toMatchObject({ problem: 'bad-request' });
  });
});
