// Traffic to many hosts. Each line on the standard input is a command in JSON, and gets one line of JSON.
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { createServer as createHttpServer } from 'node:http';
import { connect, createServer } from 'node:net';
import { setPriority } from 'node:os';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';

// Hosts are other machines. If they waited for the daemons' cores, the load would sag and their own timeouts would fire.
setPriority(-10);

const ECHO = 7;
const udpFor = (host) => createSocket(host.includes(':') ? 'udp6' : 'udp4');

async function paced(perSecond, count, act) {
  const [startMs, results] = [performance.now(), []];
  while (results.length < count) {
    const due = Math.min(count, ((performance.now() - startMs) * perSecond) / 1000);
    while (results.length < due) results.push(act(results.length));
    await sleep(2);
  }
  return Promise.all(results);
}

const isAnswered = (socket, event) =>
  new Promise((resolve) => {
    const timer = setTimeout(resolve, 3_000, false);
    socket.on('error', () => resolve(false));
    socket.on(event, () => {
      clearTimeout(timer);
      resolve(true);
    });
  });
const failures = (results) => results.filter((it) => !it).length;

const commands = {
  /** TCP and UDP echo, and HTTP. */
  async serve(hosts) {
    const echo = (it) => it.on('error', () => {}).on('data', (data) => it.write(data));
    createServer(echo).listen({ port: ECHO, backlog: 4096 });
    createHttpServer((_, response) => response.end()).listen(80);
    for (const host of hosts) {
      const socket = udpFor(host).bind(ECHO, host);
      socket.on('message', (data, from) => socket.send(data, from.port, from.address));
      await once(socket, 'listening');
    }
  },
  /** @returns how many got no echo */
  connect: (hosts, perSecond, count, port = ECHO) =>
    paced(perSecond, count, (at) => {
      const socket = connect(port, hosts[at % hosts.length]);
      socket.write('?');
      return isAnswered(socket, 'data').finally(() => socket.destroy());
    }).then(failures),
  /** Each from a new port. @returns how many got no echo */
  query: (hosts, perSecond, count, bytes = 1) =>
    paced(perSecond, count, (at) => {
      const socket = udpFor(hosts[at % hosts.length]);
      socket.send(Buffer.alloc(bytes), ECHO, hosts[at % hosts.length]);
      return isAnswered(socket, 'message').finally(() => socket.close());
    }).then(failures),
  /** One stream to each host. @returns the longest time without an echo */
  async pauseMs(hosts, ms) {
    const streams = hosts.map((host) => ({ host, socket: udpFor(host), atMs: performance.now() }));
    let longest = 0;
    const note = (it) => {
      longest = Math.max(longest, performance.now() - it.atMs);
      it.atMs = performance.now();
    };
    for (const it of streams) it.socket.on('message', () => note(it));
    await paced(25, ms / 40, () => streams.map((it) => it.socket.send('?', ECHO, it.host)));
    for (const it of streams) note(it);
    for (const it of streams) it.socket.close();
    return longest;
  },
  /** @returns the rate that it reached */
  async flood(sources, host, perSecond, count) {
    // Its sends also do the work of the router and the firewalls, so it needs most of a core.
    setPriority(-20);
    const sockets = sources.map((it) => udpFor(it).bind(0, it));
    await Promise.all(sockets.map((it) => once(it, 'listening')));
    await Promise.all(sockets.map((it) => new Promise((resolve) => it.connect(9, host, resolve))));
    const [startMs, data] = [performance.now(), Buffer.alloc(1)];
    await paced(perSecond / sockets.length, count / sockets.length, () => {
      for (const socket of sockets) socket.send(data);
    });
    return (1000 * count) / (performance.now() - startMs);
  },
};

for await (const line of createInterface(process.stdin)) {
  const [name, ...args] = JSON.parse(line);
  console.log(JSON.stringify((await commands[name](...args)) ?? null));
}
process.exit(0);
