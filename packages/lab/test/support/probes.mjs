// Servers that answer with the client's address, and their clients. Each line of input is a command in JSON, and gets one line of JSON.
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { setPriority } from 'node:os';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';

// Hosts are other machines. A server that waited for the daemons' cores would answer too late.
setPriority(-10);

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

/** The connections of `hold` and `knock` by name, and the names of those that have had an answer to a knock. */
const lines = new Map();
const passed = new Set();

/** Opens the connection if it is new. */
function lineOf({ name, from, to, port, udpBytes }) {
  if (lines.has(name)) return lines.get(name);
  const socket = udpBytes
    ? udpFor(from).bind(0, from)
    : connect({ host: to, port, localAddress: from });
  const line = {
    socket: socket.on('error', () => {}),
    event: udpBytes ? 'message' : 'data',
    send: () => (udpBytes ? socket.send('?', port, to) : socket.write('?')),
  };
  lines.set(name, line);
  return line;
}

/** @returns whether it has opened */
async function hold(connection) {
  const { socket, event, send } = lineOf(connection);
  const repeats = connection.udpBytes && setInterval(send, 500);
  send();
  const result = await answer(socket, event, 10_000);
  clearInterval(repeats);
  return result !== 'no answer';
}

function knock(connection) {
  const { socket, event, send } = lineOf(connection);
  if (socket.listenerCount(event) === 0) socket.on(event, () => passed.add(connection.name));
  send();
}

const commands = {
  /** Opens connections, which then stay idle. @returns the names of those without an answer */
  async hold(connections) {
    const isOpen = await Promise.all(connections.map(hold));
    return connections.filter((_, at) => !isOpen[at]).map((it) => it.name);
  },
  /** Sends on each, and does not wait. @returns the names of all that have had an answer to an earlier knock */
  knock(connections) {
    for (const it of connections) knock(it);
    return [...passed];
  },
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
