// Each line of the input is `tcp|udp ADDRESS PORT`. The answer is the error that the first packet causes, before TCP would repeat it.
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { connect, isIPv6 } from 'node:net';
import { createInterface } from 'node:readline';

function sendDatagram(port, host) {
  const socket = createSocket(isIPv6(host) ? 'udp6' : 'udp4');
  socket.connect(port, host, () => socket.send('?'));
  return socket;
}

for await (const line of createInterface({ input: process.stdin })) {
  const [protocol, host, port] = line.split(' ');
  const socket = (protocol === 'tcp' ? connect : sendDatagram)(Number(port), host);
  const signal = AbortSignal.timeout(900);
  const [{ code }] = await once(socket, 'error', { signal }).catch(() => [{ code: 'no error' }]);
  if (protocol === 'tcp') socket.destroy();
  else socket.close();
  console.log(JSON.stringify(code));
}
