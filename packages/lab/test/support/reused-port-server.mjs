// Arguments: port. Echoes, and aborts a connection when the client has sent its FIN.
import { createServer } from 'node:net';

createServer({ allowHalfOpen: true }, (socket) => {
  socket.on('error', () => undefined);
  socket.on('data', (data) => socket.write(data));
  // The FIN is acknowledged first.
  socket.on('end', () => setTimeout(() => socket.resetAndDestroy(), 100));
}).listen(Number(process.argv[2]), () => console.log('listening'));
