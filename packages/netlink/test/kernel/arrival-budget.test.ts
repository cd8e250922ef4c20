import type { QueuedPacket } from '@raftwall/netlink';
import { beforeEach, expect, it, onTestFinished } from 'vitest';
import { recordHeld } from '../support/held-packets.ts';
import { TestRouter } from '../support/namespace.ts';

const PER_SECOND = 20_000;
const FLOOD = 30_000;
const QUERIES = 100;
const anyHost = 'ip saddr set numgen random mod 65536 offset 0x0a090000';
const anyPort = (side: string): string => `udp ${side} set ip id`;
const anyPorts = `${anyPort('sport')} ${anyPort('dport')}`;

let net: TestRouter;
let held: QueuedPacket[];

beforeEach(async () => {
  net = new TestRouter();
  onTestFinished(() => net.dispose());
  net.router.nft(`table inet guard {
    chain pass { type filter hook forward priority 0; iif out ct state != established drop; }
  }`);
  net.router.run('ip route add 10.9.0.0/16 via 10.2.0.2');
  await net.server.serve('udp-serve', 'udp4', '53');
  held = await recordHeld(net.router, { selectors: [], holdsArrivals: true });
});

/** The server sends packets to 10.1.0.9, which the router drops. @param varied nft statements that rewrite each */
async function flood(varied: string): Promise<void> {
  net.server.nft(`table ip flood {
    chain out { type filter hook postrouting priority 0; ip daddr 10.1.0.9 ${varied}; }
  }`);
  await net.server.ask('udp-send', '10.1.0.9', '9', `${FLOOD}`, `${PER_SECOND}`);
}

async function query(count: number, perSecond: number, host = '10.2.0.2'): Promise<void> {
  await net.client.ask('udp-send', host, '53', `${count}`, `${perSecond}`, '10000');
}

function heldTo(address: string): number {
  return held.filter(
    ({ key }) => key?.protocol === 17 && key.originalDestination.slice(0, 4).join('.') === address,
  ).length;
}

it.each([
  ['the server to one port', 'new', anyPort('sport')],
  ['one host with any ports', 'new', `ip saddr set 10.9.0.1 ${anyPorts}`],
  ['any host to one port', 'new', `${anyHost} ${anyPort('sport')}`],
  ['one port of any host', 'new', `${anyHost} udp sport set 123 ${anyPort('dport')}`],
  ['any host with any ports', 'known', `${anyHost} ${anyPorts}`],
  ["the server's port on any host", 'known', `${anyHost} udp sport set 53 ${anyPort('dport')}`],
])(
  'P2 a flood from %s has a budget, and the replies of a %s server are held',
  async (_, server, varied) => {
    if (server === 'known') await net.client.ask('udp-ask', 'udp4', '4000', '10.2.0.2', '53');
    held.length = 0;
    const startMs = performance.now();
    const flooding = flood(varied);
    await expect.poll(() => held.length).toBeGreaterThan(1_000);
    await Promise.all([flooding, query(QUERIES, 100)]);
    expect(heldTo('10.1.0.9')).toBeLessThan(4_000 + 2 * (performance.now() - startMs));
    await expect.poll(() => heldTo('10.1.0.2')).toBe(QUERIES);
  },
);

it.each([
  ['to one port', 'host', anyPort('sport'), anyPort('sport')],
  [
    'from one host',
    'source port',
    `ip saddr set 10.9.0.1 udp sport set 123 ${anyPort('dport')}`,
    `udp sport set 123 ${anyPort('dport')}`,
  ],
])('P2 a flood %s leaves a budget for other packets from its %s', async (_, __, varied, other) => {
  // These packets have no flow, so their sender never becomes known.
  net.server.nft(`table ip other {
    chain out { type filter hook postrouting priority 0; ip daddr 10.1.0.8 ${other}; }
  }`);
  const flooding = flood(varied);
  await expect.poll(() => held.length).toBeGreaterThan(1_000);
  await Promise.all([flooding, net.server.ask('udp-send', '10.1.0.8', '8', '40', '40')]);
  await expect.poll(() => heldTo('10.1.0.8')).toBe(40);
});

it('P2 a server whose address a flood has used is held at any rate again afterwards', async () => {
  await net.client.ask('udp-ask', 'udp4', '4000', '10.2.0.2', '53');
  await flood(`udp sport set 53 ${anyPort('dport')}`);
  expect(heldTo('10.1.0.9')).toBeLessThan(FLOOD / 2);
  for (const set of ['suspended_servers4', 'tried4']) {
    await expect
      .poll(() => net.router.run(`nft list set inet raftwall ${set}`))
      .not.toContain('elements');
  }
  await query(3_000, 5_000);
  await expect.poll(() => heldTo('10.1.0.2')).toBe(3_001);
});

it('holds every reply to a resolver that asks ever new servers', async () => {
  net.server.nft(
    'table ip gather { chain in { type nat hook prerouting priority -100; udp dport 53 redirect; }; }',
  );
  await query(10_000, 5_000, '10.9.*');
  await expect.poll(() => heldTo('10.1.0.2')).toBe(10_000);
});
