import { SignalLink } from '@raftwall/netlink';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { TestNamespace } from '../support/namespace.ts';

const [LEASED, KEPT] = [
  ['169.254.76.1/30', 'fd72::1/126'],
  ['169.254.76.5/30', 'fd72::5/126'],
] as const;
let namespace: TestNamespace;
let link: SignalLink;

beforeEach(() => {
  namespace = new TestNamespace('signal');
  link = new SignalLink('signal0', { namespace: namespace.path });
});

afterEach(() => {
  link.close();
  namespace.dispose();
});

const addresses = () => namespace.run('ip -br address show signal0').match(/(169|fd72)\S+/g);

it('the kernel removes an address that is not renewed, and keeps a permanent one', async () => {
  expect(await link.raise()).toBe(true);
  for (const prefix of LEASED) await link.add(prefix, 1);
  for (const prefix of KEPT) await link.add(prefix, null);
  expect(addresses()).toHaveLength(4);
  await expect.poll(addresses).toEqual(KEPT);
  for (const prefix of [...LEASED, ...KEPT]) await link.remove(prefix);
  expect(addresses()).toBeNull();
});

it('after an IPv6 lease, the best route to its prefix is a blackhole; during it, the next hop can be used', async () => {
  const lease = LEASED[1];
  await link.raise();
  await link.add(lease, 60);
  await link.add(lease, 60);
  namespace.run('ip -6 route add fd09::/64 via fd72::2 dev signal0');
  await link.remove(lease);
  expect(namespace.run('ip -6 route show fd72::/126')).toMatch(
    /^blackhole fd72::\/126 .*metric 1 /,
  );
});

it('each new IPv6 lease writes its blackhole again', async () => {
  const lease = LEASED[1];
  await link.raise();
  await link.add(lease, 60);
  await link.remove(lease);
  namespace.run('ip -6 route delete blackhole fd72::/126 metric 1');
  await link.add(lease, 60);
  expect(namespace.run('ip -6 route show fd72::/126')).toMatch(/^blackhole /);
});

it('sets an existing interface up, and works without IPv6', async () => {
  await link.raise();
  namespace.run('ip link set signal0 down');
  namespace.run('sysctl -w net.ipv6.conf.all.disable_ipv6=1');
  expect(await link.raise()).toBe(false);
  for (const prefix of KEPT) await link.add(prefix, null);
  for (const prefix of LEASED) await link.add(prefix, 60);
  for (const prefix of LEASED) await link.remove(prefix);
  expect(addresses()).toEqual([KEPT[0]]);
  expect(namespace.run('ip link show signal0')).toContain('LOWER_UP');
});

it('only a host route counts as one', async () => {
  await link.raise();
  for (const route of ['10.9.0.1/32', '10.9.0.0/24', 'fd09::1/128', '::/0']) {
    namespace.run(`ip route add ${route} dev signal0`);
  }
  const found = [];
  for (const address of ['10.9.0.1', 'fd09::1', '10.9.0.2', 'fd09::2', '10.8.0.1']) {
    found.push(await link.hasHostRoute(address));
  }
  expect(found).toEqual([true, true, false, false, false]);
});
