import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { connect, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { Gauge, Registry } from 'prom-client';
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { AdminApi } from '../../src/admin-api.ts';
import { AdminClient, NodeTransport } from '../../src/client/index.ts';
import { LoopShare } from '../../src/load/loop-share.ts';
import type { ApiLimits } from '../../src/options.ts';
import { FakeNode, sampleCoverage, sampleFlow } from '../fixtures/fake-node.ts';

let directory: string;
let socket: string;
let node: FakeNode;
let registry: Registry;
let share: LoopShare;
let api: AdminApi;

beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'raftwall-load-'));
  socket = join(directory, 'raftwall.sock');
  node = new FakeNode();
  registry = new Registry();
  share = new LoopShare();
});

afterEach(async () => {
  await api.stop();
  await rm(directory, { recursive: true });
});

async function start(limits: Partial<ApiLimits> = {}): Promise<AdminClient> {
  const listen = { host: '127.0.0.1', port: 0 };
  api = new AdminApi(
    { socket, listen, tls: null, tokensFile: null, dashboardFiles: {}, limits },
    { node, registry, share, config: {}, logger: null },
  );
  await api.start();
  return new AdminClient(new NodeTransport({ socketPath: socket }));
}

const get = (path: string, header = ''): string =>
  `GET ${path} HTTP/1.1\r\nhost: localhost\r\n${header}\r\n`;
const last = (path: string): string => get(path, 'connection: close\r\n');

function statusesOf(connection: Socket, requests: string): Promise<string[]> {
  connection.write(requests);
  return text(connection).then((all) => all.match(/(?<=HTTP\/1\.1 )\d+/g) ?? []);
}

it('answers pipelined requests in order, and only a few in one iteration of the event loop', async () => {
  await start();
  const status = node.status();
  let [inThisIteration, most] = [0, 0];
  vi.spyOn(node, 'status').mockImplementation(() => {
    most = Math.max(most, ++inThisIteration);
    setImmediate(() => {
      inThisIteration = 0;
    });
    return status;
  });
  const requests = get('/readyz').repeat(500) + last('/nothing');
  expect(await statusesOf(connect(socket), requests)).toEqual([...Array(500).fill('200'), '404']);
  expect(most).toBeLessThanOrEqual(16);
});

it('answers probes, and the status on the socket, beyond the rate limit', async () => {
  await start({ requestBurstMax: 0 });
  const requests = get('/healthz') + get('/readyz') + get('/v1/status') + last('/metrics');
  expect(await statusesOf(connect(socket), requests)).toEqual(['200', '200', '200', '429']);
  const overTcp = connect(api.port!, '127.0.0.1');
  expect(await statusesOf(overTcp, requests)).toEqual(['200', '200', '429', '429']);
});

it('at the connection limit, closes the oldest connection of the address that has the most', async () => {
  await start({ connectionsMax: 3 });
  const open = async (localAddress: string): Promise<Socket> => {
    const connection = connect({ port: api.port!, host: '127.0.0.1', localAddress });
    await once(connection, 'connect');
    return connection;
  };
  const quiet = await open('127.0.0.2');
  const [oldest, ...others] = [
    await open('127.0.0.1'),
    await open('127.0.0.1'),
    await open('127.0.0.1'),
  ];
  expect(await text(oldest)).toBe('');
  for (const connection of [quiet, ...others]) {
    expect(await statusesOf(connection, last('/healthz'))).toEqual(['200']);
  }
});

it('answers a client that has closed its sending side', async () => {
  await start();
  expect(await text(connect(socket).end(get('/v1/members')))).toMatch(/^HTTP\/1\.1 200/);
});

it('collects metrics again for each later request', async () => {
  const gauge = new Gauge({ name: 'value', help: 'a value', registers: [registry] });
  const client = await start();
  for (const value of [1, 2]) {
    gauge.set(value);
    expect(await client.metrics()).toContain(`\nvalue ${value}\n`);
  }
});

it('reports a gap instead of flow events while their time budget is used up', async () => {
  const events = (await start()).flowEvents();
  const first = events.next();
  await expect.poll(() => node.watchers.size).toBe(1);
  const event = { kind: 'new', atMs: 5, flow: sampleFlow() } as const;
  share.flowEvents.charge(100);
  node.tell(event, event);
  expect((await first).value).toMatchObject({ kind: 'gap', missed: 2 });
  await events.return(undefined);
});

it('compiles no code for the first response of a route', async () => {
  const client = await start();
  const status = { ...node.status(), coverage: sampleCoverage() };
  const report = { ...(await node.verify(false)), coverage: status.coverage };
  vi.spyOn(node, 'status').mockReturnValue(status);
  vi.spyOn(node, 'verify').mockResolvedValue(report);
  const construct = vi.fn(Reflect.construct);
  vi.stubGlobal('Function', new Proxy(Function, { construct }));
  onTestFinished(() => void vi.unstubAllGlobals());
  expect(await client.status()).toEqual(status);
  expect(await client.verify()).toEqual(report);
  expect(construct).toHaveBeenCalledTimes(0);
});
