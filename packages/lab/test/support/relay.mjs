// A host between a joining node and a member: node relay.mjs MODE FROM TO CAPTURE [CERT KEY]
// `tap` passes the bytes on. `intercept` ends TLS on both sides. Both append what they see to CAPTURE, as lines of JSON.
// `replay-tap` and `replay-intercept` send each captured client side to TO again, and print the answers.
import { once } from 'node:events';
import { appendFileSync, readFileSync } from 'node:fs';
import net from 'node:net';
import tls from 'node:tls';

const [mode, from, to, capture, cert, key] = process.argv.slice(2);
const port = 7650;
const options = { ALPNProtocols: ['raftwall-setup/1'], rejectUnauthorized: false };
const transport = mode.endsWith('tap') ? net : tls;
const dial = () => transport.connect({ host: to, port, ...options }).on('error', () => undefined);
let connections = 0;

function relay(client) {
  const [server, connection] = [dial(), connections++];
  client.on('error', () => undefined);
  for (const [side, source, target] of [
    ['client', client, server],
    ['server', server, client],
  ]) {
    source.on('data', (bytes) =>
      appendFileSync(
        capture,
        `${JSON.stringify({ connection, side, text: bytes.toString('latin1') })}\n`,
      ),
    );
    source.pipe(target);
  }
}

async function replay() {
  const chunks = readFileSync(capture, 'utf8')
    .trim()
    .split('\n')
    .map((it) => JSON.parse(it));
  for (const id of [...new Set(chunks.map((it) => it.connection))].slice(0, 10)) {
    const sent = chunks.filter((it) => it.connection === id && it.side === 'client');
    const socket = dial()
      .setEncoding('latin1')
      .setTimeout(2_000, () => socket.destroy());
    socket.on('data', (text) => process.stdout.write(text));
    socket.write(sent.map((it) => it.text).join(''), 'latin1');
    await new Promise((resolve) => socket.on('close', resolve));
  }
}

if (mode.startsWith('replay')) await replay();
else {
  const pem = cert ? { cert: readFileSync(cert), key: readFileSync(key) } : {};
  await once(transport.createServer({ ...pem, ...options }, relay).listen(port, from), 'listening');
  console.log('listening');
}
