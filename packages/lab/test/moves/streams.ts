import { createInterface } from 'node:readline';
import { expect } from 'vitest';
import type { Cluster } from '../../src/index.ts';

const lifeSeconds = '1800';

/** On one port: an echo for UDP, and for TCP an answer of as many bytes as each request names. */
const server = `const port = Number(process.argv[1]);
  for (const address of process.argv.slice(2)) {
    const udp = dgram.createSocket(net.isIPv6(address) ? 'udp6' : 'udp4');
    udp.on('message', (data, from) => udp.send(data, from.port, from.address)).bind(port, address);
  }
  net.createServer((socket) => socket.on('error', () => {}).on('data', (size) => socket.write(Buffer.alloc(Number(size))))).listen(port, () => console.log('up'));`;

/** Each session asks ten times a second. For each line of input, it prints how many sessions have had an answer since the last one. */
const client = `const { protocol, host, port, from, count, bytes } = JSON.parse(process.argv[1]);
  const answered = new Set();
  for (let id = 0; id < count; id += 1) {
    if (protocol === 'udp') {
      const udp = dgram.createSocket(net.isIPv6(host) ? 'udp6' : 'udp4').on('message', () => answered.add(id)).on('error', () => {});
      udp.bind(0, from, () => setInterval(() => udp.send('x', port, host), 100));
      continue;
    }
    let due = bytes;
    const tcp = net.connect({ host, port, localAddress: from }, () => tcp.write(String(bytes))).on('error', () => {});
    tcp.on('data', ({ length }) => {
      due -= length;
      if (due > 0) return;
      due = bytes;
      answered.add(id);
      setTimeout(() => tcp.write(String(bytes)), 100);
    });
  }
  process.stdin.on('data', () => {
    console.log(answered.size);
    answered.clear();
  });`;

export const streamPort = 7_300;

export async function serveStreams({ hosts }: Cluster, addresses: readonly string[]) {
  const words = [lifeSeconds, process.execPath, '-e', server, String(streamPort), ...addresses];
  const child = hosts.b.spawn('timeout', words, { stdio: ['ignore', 'pipe', 'inherit'] });
  await createInterface(child.stdout)[Symbol.asyncIterator]().next();
}

/** Busy sessions from host A, until the lab ends. */
export async function openStreams({ hosts }: Cluster, options) {
  const all = { protocol: 'tcp', port: streamPort, count: 5, bytes: 10, ...options };
  const words = [lifeSeconds, process.execPath, '-e', client, JSON.stringify(all)];
  const child = hosts.a.spawn('timeout', words, { stdio: ['pipe', 'pipe', 'inherit'] });
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  const answered = async () => {
    child.stdin.write('\n');
    return Number((await lines.next()).value);
  };
  const expectAllGoOn = async () => {
    await answered();
    await expect.poll(answered, { interval: 700, timeout: 30_000 }).toBe(all.count);
  };
  await expectAllGoOn();
  return { expectAllGoOn, close: () => child.kill() };
}
