import {
  ConntrackAttribute,
  type ConntrackEntry,
  ConntrackStatus,
  formatAddress,
  Protocol,
} from '@raftwall/netlink';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Errno, KernelClient } from '../support/kernel-client.ts';
import { TestRouter } from '../support/namespace.ts';
import { ping } from '../support/ping.ts';

let net: TestRouter;
let kernel: KernelClient;

beforeAll(async () => {
  net = new TestRouter();
  kernel = new KernelClient(net.router.path);
  net.router.track();
  await Promise.all([
    net.server.serve('udp-serve', 'udp4', '7000'),
    net.server.serve('udp-serve', 'udp6', '7006'),
    net.server.serve('tcp-serve', '0.0.0.0', '7001'),
  ]);
});

afterAll(async () => {
  await kernel.stop();
  net.dispose();
});

const chains = (family: string, post: string, pre: string): string => `
  table ${family} nat {
    chain post { type nat hook postrouting priority 100; ${post}
    }
    chain pre { type nat hook prerouting priority -100; ${pre}
    }
  }`;

const cases = [
  {
    name: 'SNAT over IPv4',
    family: 'ipv4' as const,
    rules: chains('ip', 'oifname "out" udp dport 7000 snat to 10.2.0.77:5555', ''),
    ask: ['udp-ask', 'udp4', '4000', '10.2.0.2', '7000'],
    answer: { address: '10.2.0.77', port: 5555 },
    translated: ConntrackStatus.sourceNat,
  },
  {
    name: 'DNAT over IPv4',
    family: 'ipv4' as const,
    rules: chains('ip', '', 'ip daddr 203.0.113.5 udp dport 53 dnat to 10.2.0.2:7000'),
    ask: ['udp-ask', 'udp4', '4001', '203.0.113.5', '53'],
    answer: { address: '10.1.0.2', port: 4001 },
    translated: ConntrackStatus.destinationNat,
  },
  {
    name: 'SNAT and DNAT over IPv4',
    family: 'ipv4' as const,
    rules: chains(
      'ip',
      'oifname "out" udp dport 7000 snat to 10.2.0.77:5556',
      'ip daddr 203.0.113.5 udp dport 53 dnat to 10.2.0.2:7000',
    ),
    ask: ['udp-ask', 'udp4', '4002', '203.0.113.5', '53'],
    answer: { address: '10.2.0.77', port: 5556 },
    translated: ConntrackStatus.sourceNat | ConntrackStatus.destinationNat,
  },
  {
    name: 'SNAT over IPv6',
    family: 'ipv6' as const,
    rules: chains('ip6', 'oifname "out" udp dport 7006 snat to [fd02::77]:5557', ''),
    ask: ['udp-ask', 'udp6', '4003', 'fd02::2', '7006'],
    answer: { address: 'fd02::77', port: 5557 },
    translated: ConntrackStatus.sourceNat,
  },
  {
    name: 'SNAT of the address alone',
    family: 'ipv4' as const,
    rules: chains('ip', 'oifname "out" udp dport 7000 snat to 10.2.0.77', ''),
    ask: ['udp-ask', 'udp4', '4004', '10.2.0.2', '7000'],
    answer: { address: '10.2.0.77', port: 4004 },
    translated: ConntrackStatus.sourceNat,
  },
  {
    name: 'SNAT of the port alone',
    family: 'ipv4' as const,
    rules: chains('ip', 'oifname "out" udp dport 7000 snat to :5558', ''),
    ask: ['udp-ask', 'udp4', '4005', '10.2.0.2', '7000'],
    answer: { address: '10.1.0.2', port: 5558 },
    translated: ConntrackStatus.sourceNat,
  },
  {
    name: 'SNAT and DNAT over IPv6',
    family: 'ipv6' as const,
    rules: chains(
      'ip6',
      'oifname "out" udp dport 7006 snat to [fd02::77]:5559',
      'ip6 daddr 2001:db8::5 udp dport 53 dnat to [fd02::2]:7006',
    ),
    ask: ['udp-ask', 'udp6', '4006', '2001:db8::5', '53'],
    answer: { address: 'fd02::77', port: 5559 },
    translated: ConntrackStatus.sourceNat | ConntrackStatus.destinationNat,
  },
];

const pings = [
  ['IPv4', '10.2.0.2', '10.2.0.77', 'ip', 'snat to 10.2.0.77', ''],
  ['IPv6', 'fd02::2', 'fd02::77', 'ip6', 'snat to fd02::77', ''],
  ['IPv4, with another id', '10.2.0.2', '10.2.0.77', 'ip', 'snat to 10.2.0.77 fully-random', ''],
  ['IPv6, with another id', 'fd02::2', 'fd02::77', 'ip6', 'snat to fd02::77 fully-random', ''],
  [
    'IPv4, with another id alone',
    '10.2.0.2',
    '10.1.0.2',
    'ip',
    'snat to 10.1.0.2 fully-random',
    '',
  ],
  [
    'IPv4, with another id and DNAT',
    ...['203.0.113.5', '10.2.0.77', 'ip', 'snat to 10.2.0.77 fully-random'],
    'ip daddr 203.0.113.5 dnat to 10.2.0.2',
  ],
];
const natBits = ConntrackStatus.sourceNat | ConntrackStatus.destinationNat;

describe('a translated flow that packets made, injected into a kernel without the rule', () => {
  it('keeps an established, translated TCP connection alive, with strict tracking in the router', async () => {
    const { router, client } = net;
    router.run('ip addr replace 10.2.0.77/24 dev out');
    router.run('sysctl -qw net.netfilter.nf_conntrack_tcp_loose=0');
    router.nft(chains('ip', 'oifname "out" tcp dport 7001 snat to 10.2.0.77:6001', ''));
    router.nft(`table inet strict {
      chain forward {
        type filter hook forward priority 10
        ct state invalid,new tcp dport 7001 tcp flags & syn == 0 drop
        ct state invalid drop
      }
    }`);
    const answer = { address: '10.2.0.77', port: 6001 };
    const connection = await client.hold('4010', '10.2.0.2', '7001');
    expect(connection.first).toEqual(answer);
    const entry = (await kernel.dump()).find(({ protocol }) => protocol === Protocol.tcp)!;
    expect(entry.tcpState).toBe(3);
    router.nft('flush chain ip nat post');
    await kernel.run((batch) => batch.delete(entry));
    expect(await kernel.get(entry)).toBeNull();
    expect(await kernel.one((batch) => batch.create(entry))).toBe(0);
    expect(await connection.again()).toEqual(answer);
    await kernel.run((batch) => batch.delete(entry));
    router.nft('delete table ip nat\ndelete table inet strict');
  });

  it('keeps a TCP connection whose state nobody knows, as in a flowtable, also if the server speaks first', async () => {
    const { router, client } = net;
    router.nft(`table inet strict {
      chain forward { type filter hook forward priority 10; ct state invalid drop
      }
    }`);
    const connection = await client.hold('4020', '10.2.0.2', '7001');
    const entry = (await kernel.dump()).find(({ originalL4 }) => originalL4 >>> 16 === 4020)!;
    await kernel.run((batch) => batch.delete(entry));
    const attributes = entry.attributes & ~ConntrackAttribute.tcp;
    expect(await kernel.one((batch) => batch.create(entry, attributes))).toBe(0);
    const heard = connection.heard();
    await client.ask('tcp-ask', '4021', '10.2.0.2', '7001');
    expect(await heard).toEqual(connection.first);
    await kernel.run((batch) => batch.delete(entry));
    router.nft('delete table inet strict');
  });

  it.each(pings)('translates echo requests over %s', async (_, host, mapped, table, snat, dnat) => {
    const { router, client } = net;
    router.run('ip addr replace 10.2.0.77/24 dev out');
    router.run('ip -6 addr replace fd02::77/64 dev out nodad');
    router.nft(
      chains(
        table,
        `oifname "out" ${table === 'ip' ? 'icmp' : 'icmpv6'} type echo-request ${snat}`,
        dnat,
      ),
    );
    expect(ping(client.path, host, 900)).toBe(true);
    const isPing = ({ protocol, originalL4 }: ConntrackEntry): boolean =>
      (protocol === Protocol.icmp || protocol === Protocol.icmpv6) && originalL4 >>> 16 === 900;
    const entry = (await kernel.dump()).find(isPing)!;
    expect(formatAddress(entry.family, entry.replyDestination)).toBe(mapped);
    await kernel.run((batch) => batch.delete(entry));
    router.nft(`flush table ${table} nat`);
    expect(await kernel.one((batch) => batch.create(entry))).toBe(0);
    expect(ping(client.path, host, 900)).toBe(true);
    const found = (await kernel.dump()).filter(isPing);
    expect(found).toHaveLength(1);
    const { replySource, replyDestination, replyL4 } = entry;
    expect(found[0]).toMatchObject({ replySource, replyDestination, replyL4 });
    expect(found[0]!.status & natBits).toBe(entry.status & natBits);
    await kernel.run((batch) => batch.delete(entry));
    router.nft(`delete table ${table} nat`);
  });

  it('is refused where its reply tuple is taken, and gets no port of its own', async () => {
    const { router, client } = net;
    router.nft(chains('ip', '', 'ip daddr 203.0.113.5 udp dport 53 dnat to 10.2.0.2:7000'));
    await client.ask('udp-ask', 'udp4', '4030', '203.0.113.5', '53');
    const entry = (await kernel.dump()).find(({ originalL4 }) => originalL4 >>> 16 === 4030)!;
    await kernel.run((batch) => batch.delete(entry));
    router.nft('delete table ip nat');
    // The same client asks the server itself, from the same port.
    await client.ask('udp-ask', 'udp4', '4030', '10.2.0.2', '7000');
    expect(await kernel.one((batch) => batch.create(entry))).toBe(Errno.EEXIST);
    await kernel.run((batch) => batch.delete(entry, 'reply'));
  });

  it.each(cases)('$name: equals the real one and translates packets both ways', async (variant) => {
    const { router, client } = net;
    // The translated source answers by ARP and neighbour discovery at the router.
    router.run('ip addr replace 10.2.0.77/24 dev out');
    router.run('ip -6 addr replace fd02::77/64 dev out nodad');
    router.nft(variant.rules);
    expect(await client.ask(...variant.ask)).toEqual([variant.answer]);

    const row = (): string[] =>
      router.conntrackRows(variant.family).filter((text) => text.startsWith('udp'));
    const real = row();
    expect(real).toHaveLength(1);
    const entry = (await kernel.dump()).find(({ status }) => status & variant.translated)!;
    expect(entry.status & variant.translated).toBe(variant.translated);
    await kernel.run((batch) => batch.delete(entry));
    const table = variant.family === 'ipv4' ? 'ip' : 'ip6';
    router.nft(`flush chain ${table} nat post\nflush chain ${table} nat pre`);
    expect(row()).toEqual([]);

    expect(await kernel.one((batch) => batch.create(entry))).toBe(0);
    expect(row()).toEqual(real);
    expect((await kernel.get(entry))!.status & natBits).toBe(variant.translated);
    expect(await client.ask(...variant.ask)).toEqual([variant.answer]);
    expect(row()).toHaveLength(1);

    await kernel.run((batch) => batch.delete(entry));
    router.nft(`delete table ${table} nat`);
  });
});
