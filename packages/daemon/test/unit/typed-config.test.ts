import { mkdtempSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { parseConfig, readConfigFile } from '../../src/config/config-file.ts';
import { listenWarnings, zoneOfPeer } from '../../src/config/listen-address.ts';
import { checkNamedFiles } from '../../src/config/named-files.ts';
import type { DaemonConfig } from '../../src/config/options.ts';
import { writtenConfig } from '../../src/config/written-config.ts';

const clean = `cluster:
  name: edge
  members:
    - { id: fw1, address: "10.77.0.1:7650" }
    - { id: fw2, address: "[fd00::2]:7650" }
  virtualAddresses: [192.168.0.100]
node:
  id: fw1
  witness: false
  dataDir: /var/lib/raftwall
peers:
  insecure: true
api:
  socket: /run/raftwall/raftwall.sock
  listen: "127.0.0.1:7680"
vrrp:
  mode: follow
  instance: { group: G1 }
capture:
  destroyHoldMs: 1100
  filter:
    protocols: [tcp, 50]
    tcpStates: [established]
    zones: [7]
kernel:
  maxEntries: 1000000
  eventBufferBytes: 134217728
`;

const directory = mkdtempSync(join(tmpdir(), 'raftwall-typed-'));
const file = join(directory, 'raftwall.yaml');
afterAll(() => rmSync(directory, { recursive: true }));

function read(from: string | RegExp = '', to = ''): DaemonConfig {
  expect(clean).toMatch(from);
  return parseConfig(clean.replaceAll(from, to)).config;
}

describe('a configuration as people type it', () => {
  it.each([
    ['follow', 'Follow'],
    ['virtualAddresses', 'VirtualAddresses'],
    ['cluster:', 'CLUSTER:'],
    ['  mode: ', '\u00a0\u00a0mode:\u00a0'],
    ['{ id', '{ ID'],
    ...['yes', 'On', 'TRUE', '"true"', '1'].map((it) => ['true', it]),
    ...['No', 'off', '0'].map((it) => ['false', it]),
    ...['1.1s', '"1100"', '1100ms', '1.1 Seconds', '1_100', '0x44c'].map((it) => ['1100', it]),
    ...['1e6', '1,000,000', '1 000 000', '1M'].map((it) => ['1000000', it]),
    ...['128MiB', '128M', '131072 k'].map((it) => ['134217728', it]),
    ...['[TCP, "50"]', 'tcp, ESP'].map((it) => ['[tcp, 50]', it]),
    ['[established]', 'ESTABLISHED'],
    ['[7]', '7'],
    ['[192.168.0.100]', '192.168.0.100'],
    ['"10.77.0.1:7650"', '10.77.0.1'],
    ...['FD00::2', '[fd00::2]', '"[fd00:0::2]"'].map((it) => ['"[fd00::2]:7650"', it]),
    ['"127.0.0.1:7680"', 'localhost'],
    ['witness: false', 'listen: 10.77.0.1'],
    ['witness: false', '<<: { witness: no }'],
  ])('%s may be written %s', (from, to) => {
    expect(read(from, to)).toEqual(read());
  });

  it.each(['1', '01', '1.10', '1e3', '0x1F', 'True', '12345678901234567890'])(
    'keeps the name %s as typed',
    (name) => {
      const { cluster, node, vrrp } = read(/fw1|edge|G1/g, name);
      const names = [cluster.name, cluster.members[0]?.id, node.id, vrrp?.groups[0]?.instance.name];
      expect(names).toEqual([name, name, name, name]);
    },
  );

  it('keeps the prefix length and interface of each virtual IP', () => {
    const config = read(
      '[192.168.0.100]',
      '[192.168.0.100/24, FE80::1%eth0, fe80::1%eth1/64, 10.0.0.1/8 dev br_0]',
    );
    expect(config.cluster.virtualAddresses).toEqual(['192.168.0.100', 'fe80::1', '10.0.0.1']);
    expect(config.vrrp?.groups[0]?.virtualAddresses).toEqual(config.cluster.virtualAddresses);
    expect(config.cluster.virtualAddressPlacements).toEqual([
      { address: '192.168.0.100', prefixLength: 24, device: null },
      { address: 'fe80::1', prefixLength: null, device: 'eth0' },
      { address: 'fe80::1', prefixLength: 64, device: 'eth1' },
      { address: '10.0.0.1', prefixLength: 8, device: 'br_0' },
    ]);
    expect(parseConfig(JSON.stringify(writtenConfig(config))).config).toEqual(config);
  });

  it("listens on the member's port when node.listen has none", () => {
    const text = clean.replace('1:7650', '1:7700').replace('witness: false', 'listen: 0.0.0.0');
    expect(parseConfig(text).config.node.listen.text).toBe('0.0.0.0:7700');
  });

  const utf16 = (text: string): Buffer => Buffer.from(text, 'utf16le');
  it.each([
    ['CRLF and a byte-order mark', `\ufeff${clean.replaceAll('\n', '\r\n')}`],
    ['CR', clean.replaceAll('\n', '\r')],
    ['UTF-16LE', utf16(`\ufeff${clean}`)],
    ['UTF-16BE', utf16(`\ufeff${clean}`).swap16()],
    ['UTF-16LE without a mark', utf16(clean)],
    ['a Latin-1 comment', Buffer.from(`# B\u00fcro\n${clean}`, 'latin1')],
  ])('may be saved with %s', async (_, content) => {
    writeFileSync(file, content);
    expect((await readConfigFile(file)).config).toEqual(read());
  });
});

describe('refusals', () => {
  const member = '"10.77.0.1:7650"';
  it.each([
    ['edge', 'FILL-IN', /^cluster.name: is "FILL-IN", a placeholder.*line 2/],
    ['G1', 'fill-in', /^vrrp.instance.group: .*a placeholder/],
    ['/var/lib/raftwall', '/var/FILL-IN', /^node.dataDir: .*a placeholder/],
    ['[192.168.0.100]', '[FILL-IN]', /^cluster.virtualAddresses\[0\]: .*a placeholder/],
    ['mode: follow', 'MODE: folow', /^vrrp.mode: .*line 17/],
    ['mode: follow', 'mode: follow\n  Mode: lead', /has the key Mode twice.*line 18/],
    ['1100', '1,100', /^capture.destroyHoldMs: is "1,100"/],
    ['1100', '2min', /^capture.destroyHoldMs: is "2min"/],
    ['1100', '1 MiB', /^capture.destroyHoldMs: is "1 MiB"/],
    ['1100', '""', /^capture.destroyHoldMs: is ""/],
    ['0.100]', '0.100/33]', /^cluster.virtualAddresses\[0\]/],
    ['0.100]', '0.100, 192.168.0.100/24]', /^cluster.virtualAddresses\[1\]: .*twice/],
    ['192.168.0.100', 'fe80::1%a, fe80::1%a/64', /^cluster.virtualAddresses\[1\]: .*twice/],
    ['192.168.0.100', '"fe80::1%a}b"', /^cluster.virtualAddresses\[0\]/],
    ...['010.77.0.1', '0xa.77.0.1', '10.77.1', '172818433'].map(
      (it) => [member, it, /^cluster.members\[0\].address/] as const,
    ),
    [member, 'fd00::1:7650', /put the address in brackets/],
    [member, '[fd00::1]:7650', /an IPv6 address in quotes/],
    [member, '"[fe80::1]:7650"', /without a zone: add the interface, as in \[fe80::1%eth2\]/],
    [member, '"[fe80::1%2]:7650"', /a zone must be an interface name/],
    [member, '"[fd00::1%eth2]:7650"', /only fe80::\/10 takes a zone/],
    [member, '"[ff02::1]:7650"', /a multicast or broadcast address/],
    ['witness: false', 'listen: 0.0.0.0:7680', /^api.listen: .*node.listen too/],
    [member, '127.0.0.1:7680', /^api.listen: .*node.listen too/],
    ['raftwall.sock', '', /^api.socket: .*ends in a slash/],
    ['/run/raftwall/raftwall.sock', '/var/lib/raftwall', /^api.socket: .*node.dataDir too/m],
    ['/run/raftwall/raftwall.sock', '/var/lib/raftwall/log', /^api.socket: .*for the data/],
    ['mode: follow', 'fifo: /run/raftwall/raftwall.sock', /^vrrp.fifo: .*api.socket too/],
    ['mode: follow', 'fifo: /var/lib/raftwall/keepalived', /^vrrp.trackFile: .*below vrrp.fifo/],
    ['mode: follow', `trackFile: /${'x'.repeat(250)}`, /^vrrp.trackFile: .*longer than 246/],
    ['/var/lib/raftwall', `/${'x'.repeat(256)}`, /^node.dataDir: .*at most 255 bytes/],
  ])('%s as %s', (from, to, message) => {
    expect(() => read(from, to)).toThrow(message);
  });

  it.each([
    ['/var/lib/raftwall', 'FILE', /^node.dataDir: .*is not a directory/],
    ['/run/raftwall/raftwall.sock', 'FILE', /^api.socket: .*is not a socket/],
    ['/run/raftwall/raftwall.sock', 'FILE/s', /^api.socket: .*part of the path is a file/],
    ['mode: follow', 'fifo: FILE', /^vrrp.fifo: .*is not a FIFO/],
  ])('%s as %s, where a file is', async (from, to, message) => {
    writeFileSync(file, '');
    await expect(checkNamedFiles(read(from, to.replace('FILE', file)))).rejects.toThrow(message);
  });

  it.each([
    ['/var/lib/raftwall', '/proc/x'],
    ['/run/raftwall/raftwall.sock', '/proc/x/y/s'],
    ['mode: follow', 'trackFile: /proc/x/ready'],
  ])('%s as %s, where no directory can be created', async (from, to) => {
    await expect(checkNamedFiles(read(from, to))).rejects.toThrow('is in the proc file system');
  });

  it('a file over the limit is not read to its end', async () => {
    writeFileSync(file, clean);
    truncateSync(file, 2 ** 33);
    await expect(readConfigFile(file)).rejects.toThrow('larger than the limit of 1048576 bytes');
  });

  it('deep nesting is refused before it overflows the stack', () => {
    expect(() => parseConfig('['.repeat(1e6))).toThrow('is nested too deeply');
  });

  it('aliases work, up to their limit', () => {
    const aliased = clean.replace('id: fw1,', 'id: &own fw1,').replace('  id: fw1', '  id: *own');
    expect(parseConfig(aliased).config).toEqual(read());
    const levels = Array.from({ length: 40 }, (_, i) => `a${i + 1}: &a${i + 1} [*a${i}, *a${i}]`);
    expect(() => parseConfig(`a0: &a0 x\n${levels.join('\n')}`)).toThrow('at most 10000 values');
    expect(() => parseConfig('a: &a [*a]')).toThrow('*a has no anchor before it');
  });
});

describe('link-local members', () => {
  const linkLocal = (node: string): DaemonConfig =>
    parseConfig(`
cluster: { name: c, members: [{ id: a, address: "fe80::1%eth1" }, { id: b, address: "fe80::2%eth2" }] }
node: ${node}
peers: { insecure: true }`).config;

  it('are dialled through the interface that the node listens on, or else as listed', () => {
    expect(zoneOfPeer(linkLocal('{ id: a }'), 'b')).toBe('eth1');
    expect(zoneOfPeer(linkLocal('{ id: a, listen: "::" }'), 'b')).toBe('eth2');
    expect(zoneOfPeer(linkLocal('{ id: c, join: true }'), 'd')).toBe('eth1');
  });

  it('get a warning on a machine that lacks the address', () => {
    expect(listenWarnings(linkLocal('{ id: a, listen: "fe80::1%absent" }'))).toEqual([
      expect.stringContaining('fe80::1%absent, which is on no running interface'),
    ]);
    expect(listenWarnings(linkLocal('{ id: a, listen: "::" }'))).toEqual([]);
  });
});
