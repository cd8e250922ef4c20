import type { TupleView } from '@raftwall/admin-api/client';
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { sampleFlow } from '../../../admin-api/test/fixtures/fake-node.ts';
import { parseFilter } from '../../src/page/flows/flow-filter.ts';
import { topTalkers } from '../../src/page/flows/top-talkers.ts';
import { translationText } from '../../src/page/flows/translation.ts';

describe('the filter', () => {
  it('knows conditions by their looks and by their names', () => {
    expect(parseFilter('  TCP 10.0.0.0/8 :443 SYN_SENT mark=0x10 zone=3 ').query).toEqual({
      ...{ proto: 'tcp', endpoints: '10.0.0.0/8,443', state: 'SYN_SENT', mark: 16, zone: 3 },
    });
    expect(parseFilter('src=fe80::1 dst=2001:db8::/32 sport=1 proto=gre state=NEW').query).toEqual({
      ...{ src: 'fe80::1', dst: '2001:db8::/32', sport: 1, proto: 'gre', state: 'NEW' },
    });
    expect(parseFilter('').query).toEqual({});
  });

  it.each(['192.0.2.7', '57938', '192.0.2.7:443', '::1', 'FD00::/8', '[2001:db8::7]:443'])(
    '%s may be at any end',
    (endpoints) => {
      expect(parseFilter(endpoints).query).toEqual({ endpoints });
    },
  );

  it.each([
    ['Established', { state: 'ESTABLISHED' }],
    ['Closing', { state: 'CLOSING' }],
    ['tcp TCP/8443', { proto: 'tcp', dport: 8443 }],
    ['zone 3 0x1f', { zone: 3, mark: 31 }],
    ['from 192.0.2.1:5 to [fd00::1]:80', { endpoints: '192.0.2.1:5,[fd00::1]:80' }],
    ['udp 10.0.0.1:5 → 10.0.0.2:53', { proto: 'udp', endpoints: '10.0.0.1:5,10.0.0.2:53' }],
  ])('takes %s, as it is typed or copied from the page', (text, query) => {
    expect(parseFilter(text).query).toEqual(query);
  });

  it('has the filters of the command line', () => {
    expect(parseFilter('nat-port=57938 --reply-src=::1 esp established').query).toEqual({
      natPort: 57_938,
      replySrc: '::1',
      proto: '50',
      state: 'ESTABLISHED',
    });
  });

  it.each([
    ['hello', '“hello” is not an address, a port, a protocol or a state'],
    ['port=3', /^port is not a filter; the filters are proto, src/],
    ['constructor=1', /^constructor is not a filter/],
    ['tcp proto=udp', 'proto is given twice'],
    ['dport=65536', '“65536” is not a valid dport'],
    ['tcp/65536', '“65536” is not a valid dport'],
    ['mark=-1', '“-1” is not a valid mark'],
    ['src=home', '“home” is not a valid src'],
    ['zone=', '“” is not a valid zone'],
  ])('%s is a fault that says what', (text, fault) => {
    expect(parseFilter(text)).toEqual({ query: null, fault: expect.stringMatching(fault) });
  });

  it('takes any text, and gives a query or a fault', () => {
    fc.assert(
      fc.property(fc.string(), (text) => {
        const { query, fault } = parseFilter(text);
        expect(query === null).toBe(fault !== null);
      }),
    );
  });
});

it('top talkers: the busiest first, names decide between equals, so many places', () => {
  const flow = (src: string, dport?: number) =>
    sampleFlow({
      original: { src, dst: '10.9.9.9', ...(dport === undefined ? {} : { dport }) },
    });
  const flows = [flow('a', 80), flow('b', 80), flow('c', 443), flow('b'), flow('c', 80)];
  expect(topTalkers(flows, 2)).toEqual({
    counted: 5,
    sources: [
      { name: 'b', flows: 2 },
      { name: 'c', flows: 2 },
    ],
    destinations: [{ name: '10.9.9.9', flows: 5 }],
    services: [
      { name: 'tcp/80', flows: 3 },
      { name: 'tcp', flows: 1 },
    ],
  });
  expect(topTalkers([], 2)).toEqual({ counted: 0, sources: [], destinations: [], services: [] });
});

it('translation: what NAT makes of source and destination', () => {
  const original = { src: '10.0.0.1', dst: '10.0.0.2', sport: 5, dport: 6 };
  const reply = { src: '10.0.0.2', dst: '10.0.0.1', sport: 6, dport: 5 };
  const text = (changes: Partial<TupleView>) =>
    translationText(sampleFlow({ original, reply: { ...reply, ...changes } }));
  expect(text({})).toBe('');
  expect(text({ dst: '192.0.2.1' })).toBe('from 192.0.2.1:5');
  expect(text({ src: 'fd00::1', sport: 80 })).toBe('to [fd00::1]:80');
  expect(text({ src: '10.1.1.1', dport: 9 })).toBe('from 10.0.0.1:9 to 10.1.1.1:6');
});
