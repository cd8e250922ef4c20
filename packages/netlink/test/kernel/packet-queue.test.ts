import { execFile, execFileSync } from 'node:child_process';
import { setTimeout as delay } from 'node:timers/promises';
import { promisify } from 'node:util';
import { formatAddress, PacketQueue, type QueuedPacket, QueueRules } from '@raftwall/netlink';
import { afterAll, afterEach, beforeAll, beforeEach, expect, it } from 'vitest';
import { TestRouter } from '../support/namespace.ts';

let net: TestRouter;
let queue: PacketQueue;
let rules: QueueRules;
let heartbeat: NodeJS.Timeout;
let held: QueuedPacket[];

const selectors = [
  { protocol: 17, ports: { first: 5001, last: 5001 }, isQueued: false },
  { protocol: 17, ports: { first: 5000, last: 5010 }, isQueued: true },
  { protocol: 6, ports: null, isQueued: true },
];

beforeAll(async () => {
  net = new TestRouter();
  net.router.nft(`table ip nat {
    chain in { type nat hook prerouting priority -100; udp dport 53 dnat to 10.2.0.2:5000; }
    chain out { type nat hook postrouting priority 100; oif out snat to 10.2.0.1; }
  }`);
  await Promise.all([
    net.server.serve('udp-serve', 'udp4', '5000'),
    net.server.serve('udp-serve', 'udp4', '5001'),
    net.server.serve('tcp-serve', 'fd02::2', '80'),
    net.router.serve('tcp-serve', '10.1.0.1', '22'),
  ]);
});
afterAll(() => net.dispose());

beforeEach(async () => {
  const namespace = net.router.path;
  held = [];
  const onPackets = (packets: QueuedPacket[]) => void held.push(...packets);
  queue = new PacketQueue({ namespace }, { onPackets, onFailure: (it) => expect.fail(it.message) });
  rules = new QueueRules({ namespace, queueNumber: queue.number, selectors });
  await rules.install();
  expect(rules.renew()).toBe(true);
  heartbeat = setInterval(() => rules.renew(), 50);
});

afterEach(async () => {
  clearInterval(heartbeat);
  await rules.remove();
  rules.close();
  await queue.stop();
});

/** Waits for one held packet, and releases it. @returns its flow */
async function release(): Promise<string> {
  await expect.poll(() => held.length).toBeGreaterThan(0);
  const { id, key } = held.shift()!;
  queue.accept([id]);
  const { family, protocol, originalSource, originalDestination, originalL4 } = key!;
  const [from, to] = [originalSource, originalDestination].map((it) => formatAddress(family, it));
  return `${protocol} ${from} ${originalL4 >>> 16} > ${to} ${originalL4 & 0xffff}`;
}

it('holds the first UDP reply only, and names the original tuple through SNAT and DNAT', async () => {
  const answers = net.client.ask('udp-ask', 'udp4', '4000', '10.1.0.1', '53', '5');
  expect(await release()).toBe('17 10.1.0.2 4000 > 10.1.0.1 53');
  expect(await answers).toHaveLength(5);
  expect(held).toEqual([]);
});

it('a backlog is read 64 packets at a time, so that a busy thread keeps up with their events', async () => {
  const namespace = net.router.path;
  const batches: number[] = [];
  const onPackets = (packets: QueuedPacket[]) => void batches.push(packets.length);
  await queue.stop();
  queue = new PacketQueue({ namespace, inline: true }, { onPackets, onFailure: expect.fail });
  rules.renew();
  const queries = 'for _ in {1..100}; do echo >/dev/udp/10.2.0.2/5000; done; sleep 0.2';
  execFileSync('ip', ['netns', 'exec', net.client.name, 'bash', '-c', queries]);
  await expect.poll(() => batches.reduce((sum, count) => sum + count, 0)).toBeGreaterThan(64);
  expect(Math.max(...batches)).toBeLessThanOrEqual(64);
});

it('holds the SYN-ACK over IPv6', async () => {
  const answers = net.client.ask('tcp-ask', '4001', 'fd02::2', '80');
  expect(await release()).toBe('6 fd01::2 4001 > fd02::2 80');
  expect(await answers).toHaveLength(1);
});

it("lets the flows pass that an earlier selector excludes, and the firewall's own", async () => {
  expect(await net.client.ask('udp-ask', 'udp4', '4002', '10.2.0.2', '5001')).toHaveLength(1);
  expect(await net.client.ask('tcp-ask', '4003', '10.1.0.1', '22')).toHaveLength(1);
  expect(held).toEqual([]);
});

it('P3 holds an arriving UDP stream again while it has no flow, and otherwise once a direction', async () => {
  rules.close();
  const options = { namespace: net.router.path, queueNumber: queue.number };
  rules = new QueueRules({ ...options, selectors: [], holdsArrivals: true });
  clearInterval(heartbeat);
  await rules.install();
  rules.renew();
  net.router.nft(
    'table ip guard { chain own { type filter hook forward priority 0; udp dport 9 drop; }; }',
  );
  net.server.nft(
    'table ip mute { chain own { type filter hook input priority 0; udp dport 514 drop; }; }',
  );
  const counts = { dropped: 0, oneWay: 0, answered: 0 };
  const streamTo: Record<number, keyof typeof counts> = { 9: 'dropped', 514: 'oneWay' };
  heartbeat = setInterval(() => {
    rules.renew();
    for (const { id, key } of held.splice(0)) {
      counts[streamTo[key!.originalL4 & 0xffff] ?? 'answered'] += 1;
      queue.accept([id]);
    }
  }, 10);
  const streams = `exec 3>/dev/udp/10.2.0.2/9 4>/dev/udp/10.2.0.2/5001 5>/dev/udp/10.2.0.2/514
    for _ in {1..6}; do echo >&3; echo >&4; echo >&5; sleep 0.25; done`;
  await promisify(execFile)('ip', ['netns', 'exec', net.client.name, 'bash', '-c', streams]);
  expect(counts.dropped).toBeGreaterThan(1);
  expect(counts.dropped).toBeLessThan(6);
  expect(counts.answered).toBe(2);
  expect(counts.oneWay).toBe(1);
});

it('holds nothing when the heartbeats have stopped', async () => {
  clearInterval(heartbeat);
  await delay(QueueRules.leaseMs + 20);
  expect(await net.client.ask('tcp-ask', '4004', 'fd02::2', '80')).toHaveLength(1);
  expect(held).toEqual([]);
});

it('notices that its rules are gone, and takes the next queue number if one is in use', async () => {
  // A heartbeat during `install` would overwrite its transaction.
  clearInterval(heartbeat);
  net.router.nft('flush table inet raftwall');
  expect(rules.renew()).toBe(false);
  await rules.install();
  expect(rules.renew()).toBe(true);
  const handlers = { onPackets() {}, onFailure() {} };
  const second = new PacketQueue({ namespace: net.router.path }, handlers);
  expect(second.number).toBe(queue.number + 1);
  await second.stop();
});

it.each(['first_reply', 'select', 'hold', 'released'])(
  'notices that its chain %s was flushed, and ignores other tables',
  async (chain) => {
    net.router.nft(`table inet ${chain} { chain own { counter; }; }`);
    expect(rules.renew()).toBe(true);
    net.router.nft(`flush chain inet raftwall ${chain}`);
    expect([rules.renew(), rules.renew()]).toEqual([false, false]);
  },
);

it('P4 a repair drops no held packet', async () => {
  const answers = net.client.ask('udp-ask', 'udp4', '4005', '10.2.0.2', '5000');
  await expect.poll(() => held.length).toBe(1);
  clearInterval(heartbeat);
  net.router.nft('flush chain inet raftwall select');
  expect(await rules.repair()).toBe(true);
  await release();
  expect(await answers).toHaveLength(1);
});

it('drops no held packet when the last selector goes, and holds no more', async () => {
  const answers = net.client.ask('udp-ask', 'udp4', '4015', '10.2.0.2', '5000');
  await expect.poll(() => held.length).toBe(1);
  clearInterval(heartbeat);
  expect(await rules.select([])).toBe(true);
  await release();
  expect(await answers).toHaveLength(1);
  expect(await net.client.ask('udp-ask', 'udp4', '4016', '10.2.0.2', '5000')).toHaveLength(1);
  expect(held).toEqual([]);
});

it.each([
  'delete table inet raftwall',
  'add table inet raftwall { flags dormant; }',
  'table inet raftwall { chain foreign { counter; }; }',
  'table inet raftwall { chain released { policy drop; counter; }; }',
  'delete table inet raftwall; table inet raftwall { chain released { }; }',
])('repairs its table after: %s', async (change) => {
  clearInterval(heartbeat);
  const list = (): string[] => net.router.run('nft --terse list table inet raftwall').split('\n');
  const before = list();
  net.router.nft(change);
  expect(await rules.repair()).toBe(true);
  expect(list()).toEqual(before);
});

it('counts rules that fill many datagrams', async () => {
  clearInterval(heartbeat);
  rules.close();
  const many = Array.from({ length: 200 }, () => selectors[1]!);
  rules = new QueueRules({
    namespace: net.router.path,
    queueNumber: queue.number,
    selectors: many,
  });
  await rules.install();
  expect(rules.renew()).toBe(true);
  net.router.nft('add rule inet raftwall select accept');
  expect(rules.renew()).toBe(false);
});
