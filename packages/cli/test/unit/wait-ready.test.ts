import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { main } from '../../src/main.ts';

/** Runs the command against a daemon that answers so often that it is not ready, and then hangs. */
async function ask(args: string[], { answers = 0, answerAfterMs = 0 } = {}) {
  const directory = await mkdtemp(join(tmpdir(), 'raftwall-wait-'));
  let answersLeft = answers;
  const server = createServer((_request, response) => {
    answersLeft -= 1;
    if (answersLeft < 0) return;
    const body = { status: 503, code: 'not-ready', detail: 'The kernel is behind' };
    setTimeout(() => response.writeHead(503).end(JSON.stringify(body)), answerAfterMs);
  });
  server.listen(join(directory, 's'));
  await once(server, 'listening');
  let err = '';
  const beganMs = performance.now();
  try {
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
  } finally {
    server.closeAllConnections();
    server.close();
    await rm(directory, { recursive: true });
  }
}

const waitReady = (seconds: string) => ['status', '--wait-ready', seconds];

it.concurrent('a daemon that stands still cannot be reached, which is known after five seconds', {
  tags: ['long'],
}, async () => {
  const { code, err, tookMs } = await ask(waitReady('1.5'));
  expect(code).toBe(3);
  expect(err).toContain('timed out');
  expect(tookMs).toBeGreaterThan(4_900);
  expect(tookMs).toBeLessThan(30_000);
});

it.concurrent.each([
  { args: ['status'], code: 3 },
  { args: ['-s'], code: 1 },
])(
  '$args does not wait for ever for a daemon that stands still',
  { tags: ['long'] },
  async ({ args, code }) => {
    expect(await ask(args)).toMatchObject({ code });
  },
);

it.concurrent('one that stands still later was not ready, as it has said', async () => {
  const { code, err } = await ask(waitReady('1.5'), { answers: 2 });
  expect({ code, err }).toEqual({
    code: 4,
    err: 'raftwall: not ready after 1.5 s: The kernel is behind\n',
  });
});

it.concurrent('without any wait there is time for one answer', async () => {
  expect(await ask(waitReady('0'), { answers: 1, answerAfterMs: 1_500 })).toMatchObject({
    code: 4,
  });
});
