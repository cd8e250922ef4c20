import { AddressFamily } from '@raftwall/netlink/constants';
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { prefixContains } from '../../src/base/address.ts';
import { Ipv4Set, ipv4Word } from '../../src/replication/flows/ipv4-set.ts';

/** Few values, at the edges of prefixes: so that they nest, touch and are hit. */
const address = fc
  .array(fc.constantFrom(0, 127, 128, 255), { minLength: 4, maxLength: 4 })
  .map((bytes) => Uint8Array.from(bytes));
const prefix = fc.record({
  family: fc.constant(AddressFamily.ipv4),
  bytes: address,
  bits: fc.integer({ min: 0, max: 32 }),
});

it('K1 has exactly the addresses of its prefixes', () => {
  const agrees = fc.property(fc.array(prefix), address, (prefixes, bytes) => {
    const expected = prefixes.some((one) => prefixContains(one, bytes));
    expect(new Ipv4Set(prefixes).has(ipv4Word(bytes))).toBe(expected);
  });
  fc.assert(agrees, { numRuns: 5_000 });
});
