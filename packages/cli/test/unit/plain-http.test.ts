import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { directoryWith } from '../support/keepalived-files.ts';
import { runMain } from '../support/run-main.ts';

it('sends a token without TLS only to a loopback address', async () => {
  const received: unknown[] = [];
  const server = createServer((request, response) => {
    received.push(request.headers.authorization);
    response.setHeader('content-type', 'application/json').end('[]');
  }).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const tokenFile = join(directoryWith({ token: 'secret\n' }), 'token');
  const list = (host: string) =>
    runMain('', [
      'api-token',
      'list',
      '--url',
      `http://${host}:${port}`,
      '--token-file',
      tokenFile,
    ]);
  // This address is not in the loopback network, but Linux connects it to the server above.
  expect(await list('0.0.0.0')).toMatchObject({
    code: 2,
    err: expect.stringContaining('https://'),
  });
  expect(received).toEqual([]);
  expect((await list('127.0.0.1')).code).toBe(0);
  expect(received).toEqual(['Bearer secret']);
});
