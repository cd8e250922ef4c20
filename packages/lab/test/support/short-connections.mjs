// Short TCP connections, each from a port of its own. `serve PORT` is their server, and `connect PORT HOST PER_SECOND` their client.
// For each line of input, the client prints the ports of the connections that both ends have closed since the last one.
import { connect, createServer } from 'node:net';
import { createInterface } from 'node:readline';

/** Some close before their commit, and some after it. */
const LIFETIMES_MS = [0, 0, 30, 300, 1_500, 4_000];
const [FIRST_PORT, LAST_PORT] = [10_000, 32_000];
const [role, port, host, perSecond] = process.argv.slice(2);
const closed = [];
let nextPort = FIRST_PORT;

function visit() {
  if (nextPort > LAST_PORT) return;
  const localPort = nextPort++;
  const socket = connect({ host, port: Number(port), localPort });
  socket.on('error', () => {});
  socket.on('end', () => closed.push(localPort));
  socket.once('data', () =>
    setTimeout(() => socket.end(), LIFETIMES_MS[localPort % LIFETIMES_MS.length]),
  );
}

if (role === 'serve') {
  const server = createServer((socket) =>
    socket
      .on('error', () => {})
      .resume()
      .write('ok'),
  );
  server.listen(Number(port), () => console.log('listening'));
} else setInterval(visit, 1_000 / Number(perSecond));

for await (const _ of createInterface(process.stdin)) console.log(JSON.stringify(closed.splice(0)));
process.exit(0);
