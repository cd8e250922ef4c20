// Servers that answer with the client's address, and their clients. Each line of input is a command in JSON, and gets one line of JSON.
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';

const udpFor = (host) => createSocket(host.includes(':') ? 'udp6' : 'udp4');
const sessions = new Map();
const answer = (socket, event, ms) =>
  once(socket, event, { signal: AbortSignal.timeout(ms) }).then(
    ([data]) => `seen as ${String(data).trim()}`,
    () => 'no answer',
  );

async function probe({ name, from, to, port, udpBytes }) {
  if (udpBytes) {
    const socket = udpFor(from).bind(0, from);
    socket.connect(port, to, () => socket.send(Buffer.alloc(udpBytes)));
    return await answer(socket, 'message', 1_500).finally(() => socket.close());
  }
  const socket = connect({ host: to, port, localAddress: from }).on('error', () => {});
  socket.write('?');
  const result = await answer(socket, 'data', 1_500);
  if (result === 'no answer' || sessions.has(name)) socket.destroy();
  else sessions.set(name, socket);
  return result;
}

const commands = {
  async serve(places) {
    for (const { server, port } of places) {
      const tcp = createServer((it) =>
        it.on('error', () => {}).on('data', () => it.write(it.remoteAddress)),
      );
      const udp = udpFor(server).on('message', (data, from) =>
        udp.send(from.address.padEnd(data.length), from.port, from.address),
      );
      await once(tcp.listen(port, server), 'listening');
      const isBound = once(udp, 'listening');
      udp.bind(port, server);
      await isBound;
    }
    return [];
  },
  /** The first TCP connection of each name stays open. */
  open: (probes) =>
    Promise.all(probes.map(async (it, at) => [it.name, await sleep(2 * at).then(() => probe(it))])),
  resume: () =>
    Promise.all(
      [...sessions].map(async ([name, socket]) => {
        socket.write('?');
        return [name, await answer(socket, 'data', 5_000)];
      }),
    ),
};

for await (const line of createInterface(process.stdin)) {
  const [name, list] = JSON.parse(line);
  console.log(JSON.stringify(await commands[name](list)));
}
process.exit(0);
