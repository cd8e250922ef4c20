import { SocketAddress } from 'node:net';
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { formatAddress as netlinkText } from '../../../netlink/src/socket/ip-address.ts';
import * as replicator from '../../../replicator/src/base/address.ts';
import {
  canonicalIp,
  isGroupAddress,
  isLinkLocal,
  isLoopback,
  parsePrefix,
} from '../../src/config/ip.ts';

it('the configuration, the replicator and netlink read and write an IPv6 address alike', () => {
  const word = fc.oneof(fc.constantFrom(0, 0, 0, 0xffff), fc.nat(0xffff));
  const spelled = fc
    .array(word, { minLength: 8, maxLength: 8 })
    .map((words) => words.map((it) => it.toString(16).toUpperCase()).join(':'));
  const examples: [string][] = [
    ['::'],
    ['::ffff:192.0.2.1'],
    ['::192.0.2.1'],
    ['64:ff9b::1.2.3.4'],
  ];
  const system = (address: string): string =>
    new SocketAddress({ address, family: 'ipv6' }).address;
  fc.assert(
    fc.property(fc.oneof(spelled, fc.ipV6()), (text) => {
      const canonical = canonicalIp(text) ?? '';
      const { bytes } = replicator.parseAddress(text);
      expect(system(canonical)).toBe(system(text));
      expect(parsePrefix(text)?.bytes).toEqual(bytes);
      expect(replicator.formatAddress(10, bytes)).toBe(canonical);
      expect(netlinkText(10, bytes)).toBe(canonical);
    }),
    { examples, numRuns: 1000 },
  );
});

it.each([
  '010.0.0.1',
  '0xa.0.0.1',
  '10.1',
  '167772161',
  '::ffff:010.0.0.1',
  '10.0.0.0/',
  '10.0.0.0/0x8',
  '10.0.0.0/8/8',
])('both parsers refuse %s', (text) => {
  expect(parsePrefix(text)).toBeNull();
  expect(() => replicator.parsePrefix(text)).toThrow(text);
});

it.each([
  [isLoopback, ['127.0.0.1', '127.255.255.255', '0::1'], ['128.0.0.0', '::', '::ffff:127.0.0.1']],
  [isLinkLocal, ['fe80::1', 'FEBF::1'], ['fec0::1', 'fe8::1', '169.254.0.1']],
  [isGroupAddress, ['224.0.0.0', '255.255.255.255', 'ff02::1'], ['240.0.0.0', '224.0.0.0/4']],
])('%o knows the limits of its range', (isInRange, inside, outside) => {
  expect([...inside, ...outside].filter((it) => isInRange(it))).toEqual(inside);
});
