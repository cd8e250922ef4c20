import { expect, it, onTestFinished } from 'vitest';
import { recordHeld } from '../support/held-packets.ts';
import { TestRouter } from '../support/namespace.ts';
import { ping } from '../support/ping.ts';

const selectors = [{ protocol: null, ports: null, isQueued: true }];

async function network(): Promise<TestRouter> {
  const net = new TestRouter();
  onTestFinished(() => net.dispose());
  await Promise.all(
    [net.server, net.router].flatMap((it) => [
      it.serve('udp-serve', 'udp6', '53'),
      it.serve('tcp-serve', '::', '80'),
    ]),
  );
  return net;
}

it("P5 holds the replies that a bridge forwards, and not the bridge's own", async () => {
  const { client, router, server } = await network();
  router.run(
    'ip link add br0 up type bridge nf_call_iptables 1 nf_call_ip6tables 1 mcast_snooping 0',
  );
  // This match makes the kernel load br_netfilter.
  router.run('iptables -A FORWARD -m physdev --physdev-is-bridged');
  for (const port of ['in', 'out']) router.run(`ip link set ${port} master br0`);
  for (const [at, host] of [router, client, server].entries()) {
    const device = host === router ? 'br0' : 'eth0';
    host.run(`ip addr add 10.3.0.${at + 1}/24 dev ${device}`);
    host.run(`ip addr add fd03::${at + 1}/64 dev ${device} nodad`);
  }
  const held = await recordHeld(router, { selectors });
  for (const [host, count] of [
    [1, 0],
    [3, 4],
  ] as const) {
    const answers = await Promise.all([
      client.ask('udp-ask', 'udp4', '0', `10.3.0.${host}`, '53'),
      client.ask('udp-ask', 'udp6', '0', `fd03::${host}`, '53'),
      client.ask('tcp-ask', '0', `10.3.0.${host}`, '80'),
      client.ask('tcp-ask', '0', `fd03::${host}`, '80'),
    ]);
    for (const answer of answers) expect(answer).not.toEqual([]);
    expect(held).toHaveLength(count);
  }
});

it.each([
  ['udp4', '10.2.0.1', '10.2.0.2'],
  ['udp6', 'fd02::1', 'fd02::2'],
])(
  "does not hold the firewall's own traffic, but replies to its NAT address (%s)",
  async (udp, own, host) => {
    const { client, router, server } = await network();
    router.nft(
      'table inet nat { chain out { type nat hook postrouting priority 100; iif "in" masquerade; }; }',
    );
    const held = await recordHeld(router, { selectors, holdsArrivals: true });
    // A UDP service is known from its first answer on.
    await server.ask('udp-ask', udp, '4000', own, '53');
    held.length = 0;
    const answers = await Promise.all([
      server.ask('udp-ask', udp, '4001', own, '53'),
      server.ask('tcp-ask', '4002', own, '80'),
      router.ask('udp-ask', udp, '4003', host, '53'),
      router.ask('tcp-ask', '4004', host, '80'),
    ]);
    expect(answers.flat()).toHaveLength(4);
    expect(held).toEqual([]);
    for (const id of [1, 2]) expect(ping(router.path, host, id)).toBe(true);
    await client.ask('tcp-ask', '4005', host, '80');
    expect(held.map(({ kind }) => kind)).toEqual(['arrival', 'reply']);
  },
);
