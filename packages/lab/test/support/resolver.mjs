// Arguments: the port, and for the client the server's address. The server echoes.
// The client reads a count, and makes so many look-ups as glibc does: two queries from one new port. It prints how many were answered.
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { createInterface } from 'node:readline';

const [port, server] = [Number(process.argv[2]), process.argv[3]];

async function lookUp(number) {
  const socket = createSocket('udp4').bind(10_000 + number);
  socket.connect(port, server);
  await once(socket, 'connect');
  socket.send('A');
  // The first reply must reach the firewall just before the second query does.
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, (number % 8) * 0.03);
  socket.send('AAAA');
  let replies = 0;
  await new Promise((resolve) => {
    socket.on('message', () => ++replies === 2 && resolve());
    setTimeout(resolve, 3_000);
  });
  socket.close();
  return replies === 2;
}

if (server === undefined) {
  const socket = createSocket('udp4', (query, from) => socket.send(query, from.port, from.address));
  socket.bind(port, () => console.log('listening'));
} else {
  for await (const count of createInterface({ input: process.stdin })) {
    let [next, answered] = [0, 0];
    const work = async () => {
      while (next < Number(count)) if (await lookUp(next++)) answered += 1;
    };
    await Promise.all(Array.from({ length: 16 }, work));
    console.log(answered);
  }
}
