import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { withNamespace } from '@raftwall/netlink';

/** Each is the first address of its /24, so that nft can merge a ban with the range before it. */
export const hosts = [1, 2, 3, 4, 5].map((it) => `10.0.${it}.0`);
export const ports = [1001, 1002, 1003];
export const sessionPort = 2000;
const serverAddress = '10.1.0.2';
const macs = { outside: '02:00:00:00:00:01', inside: '02:00:00:00:00:02' };

const inside = (namespace, action) => withNamespace(`/run/netns/${namespace.name}`, action);

/** Without a look-up, Node.js opens the socket before `bind` returns, and so in that namespace. */
function bound(namespace, port, address) {
  const socket = createSocket({ type: 'udp4', lookup: (name, _, done) => done(null, name, 4) });
  return inside(namespace, () => socket.on('error', () => undefined).bind(port, address));
}

/** Clients and a server, and the firewall between them. A probe is `HOST PORT`. */
export class ProbedPath {
  #round = 0;
  /** By round. */
  #arrived = new Map();

  static async create(namespaces, name) {
    const path = new ProbedPath();
    path.client = await namespaces.create(`${name}-c`);
    path.server = await namespaces.create(`${name}-s`);
    await path.client.ip(hosts.map((it) => `address add ${it}/32 dev lo`));
    await path.server.ip([`address add ${serverAddress}/32 dev lo`]);
    path.senders = hosts.map((it) => bound(path.client, 4000, it));
    path.receivers = ports.map((port) =>
      bound(path.server, port, serverAddress).on('message', (round, { address }) =>
        path.#arrived.get(`${round}`)?.add(`${address} ${port}`),
      ),
    );
    return path;
  }

  /** Plugs a firewall in, in place of the last one. It forwards at once. */
  async attach(firewall) {
    const ends = [
      ['eth0', this.client, '10.2.0', serverAddress],
      ['eth1', this.server, '10.3.0', '10.0.0.0/16'],
    ];
    await firewall.sysctl({ 'net.ipv4.ip_forward': 1 });
    for (const [at, [device, peer, network, beyond]] of ends.entries()) {
      await peer.ip(['link delete eth0']).catch(() => undefined);
      await firewall.ip([
        `link add ${device} address ${macs.inside} type veth peer name eth0 address ${macs.outside} netns ${peer.name}`,
        `address add ${network}.1/24 dev ${device}`,
        `link set ${device} up`,
        `neighbor add ${network}.2 lladdr ${macs.outside} dev ${device}`,
        `route add ${ends[1 - at][3]} via ${network}.2`,
      ]);
      await peer.ip([
        `address add ${network}.2/24 dev eth0`,
        'link set eth0 up',
        `neighbor add ${network}.1 lladdr ${macs.inside} dev eth0`,
        `route add ${beyond} via ${network}.1`,
      ]);
    }
  }

  /** @returns the probes that arrive, sorted */
  async probe() {
    const [round, arrived] = [`${++this.#round}`, new Set()];
    this.#arrived.set(round, arrived);
    const sent = this.senders.flatMap((sender) =>
      ports.map((port) => new Promise((done) => sender.send(round, port, serverAddress, done))),
    );
    await Promise.all(sent);
    // A veth delivers within the call. Two turns of the event loop have then read the sockets.
    await sleep(2);
    await sleep(2);
    this.#arrived.delete(round);
    return [...arrived].sort();
  }

  /** @returns all probes that arrive while the work runs */
  async probeDuring(work) {
    const arrived = new Set();
    let isOver = false;
    const probing = (async () => {
      while (!isOver) for (const it of await this.probe().finally(() => sleep(8))) arrived.add(it);
    })();
    try {
      await work();
    } finally {
      isOver = true;
      await probing;
    }
    return [...arrived].sort();
  }

  /** Busy TCP sessions from an address that no rule names. @returns the way to close them */
  async openSessions(count) {
    await this.server.ip(['route replace 10.2.0.0/24 via 10.3.0.1']);
    const start = async (namespace, program) => {
      const script = `setTimeout(process.exit, 120_000); ${program}`;
      const child = namespace.spawn(process.execPath, ['-e', script]);
      await once(child.stdout, 'data');
      return child;
    };
    const server = await start(
      this.server,
      `net.createServer((it) => it.on('error', () => {}).pipe(it)).listen(${sessionPort}, console.log);`,
    );
    const clients = await start(
      this.client,
      `for (let at = 0; at < ${count}; at += 1) {
        const it = net.connect(${sessionPort}, '${serverAddress}').on('error', () => {}).resume();
        setInterval(() => it.write('x'), 50);
      }
      console.log();`,
    );
    return async () => {
      for (const it of [clients, server]) if (it.kill()) await once(it, 'exit');
    };
  }

  close() {
    for (const it of [...this.senders, ...this.receivers]) it.close();
  }
}
