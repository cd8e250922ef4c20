// handshakes.mjs HOST PORT SECONDS: repeats TLS handshakes without a certificate, and prints how many were answered.
import { connect, createSecureContext } from 'node:tls';

const [host, port, seconds] = process.argv.slice(2);
const options = { host, port, secureContext: createSecureContext(), rejectUnauthorized: false };
let [left, answered] = [20_000, 0];

function next() {
  left -= 1;
  if (left < 0) return;
  const socket = connect(options, () => {
    answered += 1;
    socket.end();
  });
  socket
    .on('error', () => undefined)
    .on('close', next)
    .resume();
}

for (let client = 0; client < 100; client += 1) next();
setTimeout(() => process.stdout.write(`${answered}`, () => process.exit()), seconds * 1000);
