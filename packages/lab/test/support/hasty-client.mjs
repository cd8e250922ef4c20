// Arguments: server, port. Each line of the input is a command, and is answered with the local ports of the connections that stay open.
//   open FIRST COUNT: from each of these ports, two short connections and then one that stays
//   echo: checks those that stay, and forgets them
import { once } from 'node:events';
import { connect } from 'node:net';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';

const [host, port] = process.argv.slice(2);
const PARALLEL = 4;
const kept = new Map();

function echo(socket, text) {
  socket.write(text);
  return once(socket, 'data', { signal: AbortSignal.timeout(5_000) });
}

async function open(localPort, text) {
  for (let tries = 1; ; tries += 1) {
    const socket = connect({ host, port: Number(port), localPort });
    socket.on('error', () => undefined);
    try {
      await echo(socket, text);
      return socket;
    } catch (error) {
      // The earlier connection has not left this host yet.
      if (!/^EADDR/.test(error.code) || tries === 500) {
        throw new Error(`The connection from port ${localPort} failed`, { cause: error });
      }
      await sleep(2);
    }
  }
}

const closes = [
  async (localPort) => once(await open(localPort, 'bye'), 'close'),
  async (localPort) => once((await open(localPort, 'x')).end(), 'close'),
  async (localPort) => once((await open(localPort, 'x')).resetAndDestroy(), 'close'),
];

const commands = {
  async open(first, count) {
    const ports = Array.from({ length: count }, (_, at) => first + at);
    const work = async () => {
      for (let localPort = ports.pop(); localPort; localPort = ports.pop()) {
        const close = closes[localPort % closes.length];
        await close(localPort);
        await close(localPort);
        kept.set(localPort, await open(localPort, 'x'));
      }
    };
    await Promise.all(Array.from({ length: PARALLEL }, work));
    return [...kept.keys()];
  },
  async echo() {
    const sessions = [...kept];
    kept.clear();
    const results = await Promise.allSettled(sessions.map(([, socket]) => echo(socket, 'x')));
    return sessions.filter((_, at) => results[at].status === 'fulfilled').map(([it]) => it);
  },
};
for await (const line of createInterface({ input: process.stdin })) {
  const [name, ...numbers] = line.split(' ');
  console.log(JSON.stringify(await commands[name](...numbers.map(Number))));
}
