// Echoes on the connections that TPROXY gives to the port in its argument.
import { createServer } from 'node:net';
import koffi from 'koffi';

const [SOL_IP, IP_TRANSPARENT] = [0, 19];
const setsockopt = koffi.load(null).func('int setsockopt(int, int, int, void *, uint32_t)');

const server = createServer((socket) => socket.on('error', () => socket.destroy()).pipe(socket));
server.listen(Number(process.argv[2]), '0.0.0.0', () => {
  if (setsockopt(server._handle.fd, SOL_IP, IP_TRANSPARENT, Int32Array.of(1), 4) !== 0)
    throw new Error('IP_TRANSPARENT was refused');
  console.log('listening');
});
