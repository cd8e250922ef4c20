import type { NetworkInterfaceInfo } from 'node:os';
import { expect, it } from 'vitest';
import { parseConfig } from '../../src/config/config-file.ts';
import { type Placement, placeAddresses } from '../../src/vrrp/address-placement.ts';
import { keepalivedFile } from '../../src/vrrp/keepalived-file.ts';

const info = (address: string, length: number): NetworkInterfaceInfo =>
  ({ address, internal: false, cidr: `${address}/${length}` }) as NetworkInterfaceInfo;
const interfaces = {
  eth0: [info('192.168.1.11', 24), info('fd00:b::11', 64)],
  eth1: [info('192.168.0.11', 24)],
};

const text = (vrrp: string, addresses = '"192.168.0.100", "fd00:b::100"'): string => `
cluster:
  name: edge
  members: [{ id: fw1, address: "10.77.0.1:7650" }, { id: fw2, address: "10.77.0.2:7650" }]
  virtualAddresses: [${addresses}]
node: { id: fw2 }
peers: { insecure: true }
${vrrp}
`;
const fileOf = (yaml: string): string => keepalivedFile(parseConfig(yaml).config, interfaces);

it('puts each virtual address where its network is, and knows the number of the node', () => {
  const file = fileOf(
    text('vrrp: { mode: strict, instance: { group: G1 }, advertIntervalMs: 1000 }'),
  );
  expect(file).toMatch(/192\.168\.0\.100\/24 dev eth1\n/);
  expect(file).toMatch(/fd00:b::100\/64 dev eth0\n/);
  expect(file).toMatch(/priority 252\n/);
  expect(file).toMatch(/advert_int 1\n/);
});

it('puts an address into the narrowest of several networks, whatever their order', () => {
  const wide = { mgmt: [info('192.168.5.1', 16)] };
  const { config } = parseConfig(text('vrrp: { instance: { group: G1 } }', '"192.168.0.100"'));
  for (const all of [
    { ...wide, ...interfaces },
    { ...interfaces, ...wide },
  ]) {
    expect(keepalivedFile(config, all)).toMatch(/192\.168\.0\.100\/24 dev eth1\n/);
  }
});

it('gives each of several groups the addresses in its prefixes', () => {
  const groups = `vrrp:
  groups:
    - { name: a, instance: { group: A }, trackFile: /a, select: { prefixes: ["192.168.0.100/32"] } }
    - { name: b, instance: { group: B }, trackFile: /b, select: { prefixes: ["fd00:b::/64"] } }
`;
  const file = fileOf(text(groups));
  expect(file.match(/vrrp_instance \w+/g)).toEqual([
    'vrrp_instance A_eth1',
    'vrrp_instance B_eth0_6',
  ]);
});

it('A6 gives each group the addresses that it names, whatever its flows are chosen by', () => {
  const groups = `vrrp:
  groups:
    - { name: a, instance: { group: A }, trackFile: /a, select: { zones: [1] }, virtualAddresses: ["fd00:b::100"] }
    - { name: b, instance: { group: B }, trackFile: /b, select: { prefixes: ["fd00:b::/64"] }, virtualAddresses: ["192.168.0.100"] }
`;
  const file = fileOf(text(groups));
  expect(file.match(/vrrp_instance \w+/g)).toEqual([
    'vrrp_instance A_eth0_6',
    'vrrp_instance B_eth1',
  ]);
});

it('takes no network from a virtual address that is here at the moment', () => {
  const { config } = parseConfig(text('vrrp: { instance: { group: G1 } }', '"192.168.0.100"'));
  const holder = { eth1: [info('192.168.0.100', 32), info('192.168.0.11', 24)] };
  expect(keepalivedFile(config, holder)).toMatch(/192\.168\.0\.100\/24 dev eth1\n/);
});

it('says which address has no network here, and that there is no vrrp', () => {
  const foreign = text('vrrp: { instance: { group: G1 } }', '"172.16.0.1"');
  expect(() => fileOf(foreign)).toThrow(/no interface of this machine has a network with 172/);
  expect(() => fileOf(text(''))).toThrow(/no section vrrp/);
});

it('names the device of an address with a label, and the user of the FIFO', () => {
  const { config } = parseConfig(text('vrrp: { instance: { group: G1 } }', '"192.168.0.100"'));
  const file = keepalivedFile(config, { 'eth1:0': interfaces.eth1 }, 'raftwall');
  expect(file).toMatch(/interface eth1\n/);
  expect(file).toMatch(/vrrp_notify_fifo \S+ raftwall\n/);
});

it('puts a link-local VIP on each named device, and does not guess among several', () => {
  const links = { eth0: [info('fe80::a', 64)], eth1: [info('fe80::b', 64)] };
  const on = (device: string | null): Placement => ({
    address: 'fe80::1',
    prefixLength: null,
    device,
  });
  const placed = ['eth0', 'eth1'].map((device) => ({ ...on(device), prefixLength: 64 }));
  expect(placeAddresses([on('eth0'), on('eth1')], links)).toEqual(placed);
  expect(placeAddresses([on(null)], { eth0: links.eth0 })).toEqual(placed.slice(0, 1));
  expect(() => placeAddresses([on(null)], links)).toThrow(/fe80::1%eth0, fe80::1%eth1$/);
});

it.each([
  [25, null, 25, 'eth1'],
  [null, 'eth1', 24, 'eth1'],
  [null, 'eth0', 32, 'eth0'],
])(
  'keeps the prefix length %s and the device %s of a VIP',
  (given, named, prefixLength, device) => {
    const address = '192.168.0.100';
    expect(placeAddresses([{ address, prefixLength: given, device: named }], interfaces)).toEqual([
      { address, prefixLength, device },
    ]);
  },
);

it.each([
  ['fifo', { fifo: '/a\nvrrp_strict' }],
  ['fifo', { fifo: '/a"b' }],
  ['fifo', { fifo: '/a\\' }],
  ['fifo', { fifo: '/$_PWD b' }],
  ['fifo', { fifo: `/${'ü'.repeat(100)}`.repeat(4) }],
  ['trackFile', { trackFile: '/a$(id)' }],
  ['trackFile', { trackFile: '/a`id`' }],
  ['trackFile', { trackFile: "/a'b" }],
  ['instance.group', { instance: { group: '}' } }],
  ['instance.instance', { instance: { instance: 'a\0' } }],
  [
    'groups[0].trackFile',
    { instance: undefined, groups: [{ name: 'a', instance: { group: 'A' }, trackFile: '/a"' }] },
  ],
])('refuses a vrrp.%s that keepalived.conf cannot express (%#)', (key, keys) => {
  const yaml = text(`vrrp: ${JSON.stringify({ instance: { group: 'G1' }, ...keys })}`);
  expect(() => parseConfig(yaml)).toThrow(`vrrp.${key}: is `);
  expect(() => parseConfig(yaml)).toThrow('cannot be written into keepalived.conf');
});
