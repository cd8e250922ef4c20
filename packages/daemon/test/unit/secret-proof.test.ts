import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createServer } from 'node:tls';
import { expect, it, onTestFinished } from 'vitest';
import { issueCa, newKey } from '../../src/setup/certificates.ts';
import { ask, SETUP_PROTOCOL, serveRequest, WrongSecretError } from '../../src/setup/exchange.ts';

const key = randomBytes(32);

async function helloTo(serve): Promise<unknown> {
  const directory = mkdtempSync(join(tmpdir(), 'raftwall-proof-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const [file, pem] = [join(directory, 'key'), newKey()];
  writeFileSync(file, pem);
  const options = { key: pem, cert: await issueCa('any', file), ALPNProtocols: [SETUP_PROTOCOL] };
  const server = createServer(options, serve).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const contact = { host: '127.0.0.1', port, tls: { rejectUnauthorized: false }, key };
  return await ask(contact, 'hello', { id: 'a', address: '' });
}

const withKey = (own: Buffer) => (socket) =>
  serveRequest(socket, async ({ requireKey }) => {
    requireKey(own);
    return 'blank';
  });

it('a server with the same key is believed', async () =>
  expect(await helloTo(withKey(key))).toBe('blank'));

it.each([
  ['has another key', withKey(randomBytes(32))],
  ['answers without a proof', (socket) => serveRequest(socket, async () => 'blank')],
  [
    "returns the client's proof",
    (socket) =>
      socket.once('data', (line) =>
        socket.end(`${JSON.stringify({ answer: 'blank', proof: JSON.parse(line).proof })}\n`),
      ),
  ],
])('a server that %s is not believed', (_, serve) =>
  expect(helloTo(serve)).rejects.toThrow(WrongSecretError),
);
