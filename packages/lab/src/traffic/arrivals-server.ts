import { once } from 'node:events';
import { createServer, type Socket } from 'node:net';

/**
 * A process that echoes on the ports in its arguments, and also sends dots by itself. A NAT firewall that lacks a flow only drops the
 * client's packets, but answers the server's with a reset. A server that only echoes would hide that.
 */
const PUSH_INTERVAL_MS = 500;

function serve(socket: Socket): void {
  const timer = setInterval(() => socket.write('.'), PUSH_INTERVAL_MS);
  socket.on('close', () => clearInterval(timer));
  socket.on('error', () => socket.destroy());
  socket.pipe(socket);
}

for (const port of process.argv.slice(2)) {
  await once(createServer({ noDelay: true }, serve).listen(Number(port), '::'), 'listening');
}
process.stdout.write('listening\n');
