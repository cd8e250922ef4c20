import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { createServer, type Server } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { main } from '../../src/main.ts';

/** A daemon that says so often that it is not ready, and then stands still: it takes connections and answers nothing. */
let answersLeft = 0;
let answerAfterMs = 0;
let directory: string;
let server: Server;

beforeEach(async () => {
  answerAfterMs = 0;
  directory = await mkdtemp(join(tmpdir(), 'raftwall-wait-'));
  server = createServer((_request, response) => {
    answersLeft -= 1;
    if (answersLeft < 0) return;
    const body = { status: 503, code: 'not-ready', detail: 'The kernel is behind' };
    setTimeout(() => response.writeHead(503).end(JSON.stringify(body)), answerAfterMs);
  });
  server.listen(join(directory, 's'));
  await once(server, 'listening');
});

afterEach(async () => {
  server.closeAllConnections();
  server.close();
  await rm(directory, { recursive: true });
});

const waitReady = (seconds: string) => ask('status', '--wait-ready', seconds);

async function ask(...args: string[]) {
  let err = '';
  const beganMs = performance.now();
  const code = await main(args, {
    terminal: {
      out: () => Promise.resolve(),
      err: (text) => {
        err += text;
      },
      isInteractive: false,
      screen: null,
      stopped: new AbortController().signal,
    },
    variables: { RAFTWALL_SOCKET: join(directory, 's') },
  });
  return { code, err, tookMs: performance.now() - beganMs };
}

it('a daemon that stands still cannot be reached, which is known after five seconds', async () => {
  answersLeft = 0;
  const { code, err, tookMs } = await waitReady('1.5');
  expect(code).toBe(3);
  expect(err).toContain('timed out');
  expect(tookMs).toBeGreaterThan(4_900);
  expect(tookMs).toBeLessThan(30_000);
});

it.each([
  { args: ['status'], code: 3 },
  { args: ['-s'], code: 1 },
])('$args does not wait for ever for a daemon that stands still', async ({ args, code }) => {
  answersLeft = 0;
  expect(await ask(...args)).toMatchObject({ code });
});

it('one that stands still later was not ready, as it has said', async () => {
  answersLeft = 2;
  const { code, err } = await waitReady('1.5');
  expect({ code, err }).toEqual({
    code: 4,
    err: 'raftwall: not ready after 1.5 s: The kernel is behind\n',
  });
});

it('without any wait there is time for one answer', async () => {
  answersLeft = 1;
  answerAfterMs = 1_500;
  expect(await waitReady('0')).toMatchObject({ code: 4 });
});
