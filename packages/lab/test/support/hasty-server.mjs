// Arguments: port. Echoes, and closes first after "bye".
import { createServer } from 'node:net';

createServer((socket) => {
  socket.on('error', () => undefined);
  socket.on('data', (data) => (`${data}` === 'bye' ? socket.end(data) : socket.write(data)));
}).listen(Number(process.argv[2]), () => console.log('listening'));
