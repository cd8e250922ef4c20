// Arguments: the port, and for the client the server's address. The server closes at about the time of its kernel's delayed ACK of the FIN.
// The client reads a number of rounds, opens and closes 50 connections in each, and prints the number.
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { createInterface } from 'node:readline';

const [port, server] = [Number(process.argv[2]), process.argv[3]];

if (server === undefined) {
  createServer({ allowHalfOpen: true }, (socket) => {
    socket.on('end', () => setTimeout(() => socket.destroy(), 40));
    socket.on('data', (data) => socket.write(data));
  }).listen(port, () => console.log('listening'));
} else {
  for await (const rounds of createInterface({ input: process.stdin })) {
    for (let round = 0; round < Number(rounds); round += 1) {
      const sockets = Array.from({ length: 50 }, () => connect(port, server));
      for (const it of sockets) it.write('x');
      await Promise.all(sockets.map((it) => once(it, 'data')));
      await Promise.all(sockets.map((it) => once(it.end(), 'close')));
    }
    console.log(rounds);
  }
}
