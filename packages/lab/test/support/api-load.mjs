// api-load.mjs JSON: loads the API of a lab firewall until it is killed, for at most a minute.
// Answers each input line with the number of reads that it has received so far.
import { connect } from 'node:net';
import { createInterface } from 'node:readline';
import { connect as connectTls } from 'node:tls';

const {
  target,
  connections,
  requests,
  pipelined = 1,
  closes = false,
} = JSON.parse(process.argv[2]);
let reads = 0;

function open(request) {
  const socket = target.ca === undefined ? connect(target) : connectTls(target);
  const send = () => socket.write(request.repeat(pipelined));
  socket.on('data', (data) => {
    reads += 1;
    if (closes) socket.destroy();
    else if (data.includes('HTTP/1.1 ') && socket.writableLength === 0) send();
  });
  socket.on('error', () => undefined);
  socket.on('close', () => setTimeout(() => open(request), 10));
  send();
}

for (let i = 0; i < connections; i += 1) open(requests[i % requests.length]);
setTimeout(() => process.exit(1), 60_000);
for await (const _ of createInterface(process.stdin)) console.log(reads);
process.exit(0);
