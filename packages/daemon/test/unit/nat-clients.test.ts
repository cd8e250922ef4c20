import { expect, it } from 'vitest';
import { natPortProblems } from '../../src/health/compare/nat-ports.ts';
import { sourceNatFacts } from '../support/nat-facts.ts';

const gateways = [1, 2].map((n) => ({
  master: `fw${n}`,
  vips: [`10.0.${n}.1`, `192.0.2.${n}`],
  networks: [`10.0.${n}.0/24`],
}));
const [lan1, lan2] = ['ip saddr 10.0.1.0/24', 'ip saddr 10.0.2.0/24'];
const to = (n: number, match = '') => `${match} oifname "wan" snat to 192.0.2.${n}`;

it.each([
  ['an address for each LAN', [to(1, lan1), to(2, lan2)], 0],
  ['the address of the other group', [to(2, lan1), to(1, lan2)], 0],
  ['one LAN, then the rest', [to(1, lan1), to(2)], 0],
  ['one LAN, then a wider prefix', [to(1, lan1), to(2, 'ip saddr 10.0.0.0/8')], 0],
  ['interfaces', [to(1, 'iifname "a"'), to(2, 'iifname "b"')], 0],
  ['a mark, then the rest', [to(1, 'meta mark 0x1'), to(2)], 0],
  ['sets', [to(1, 'ip saddr @a'), to(2, 'ip saddr @b')], 0],
  ['one address for all', [to(1)], 1],
  ['one address for both LANs', [to(1, lan1), to(1, lan2)], 1],
  ['one address for both interfaces', [to(1, 'iifname "a"'), to(1, 'iifname "b"')], 1],
  ['a list of both LANs', [to(1, 'ip saddr { 10.0.1.0/24, 10.0.2.0/24 }')], 1],
  ['a host of the other LAN', [to(1, 'ip saddr 10.0.2.9'), to(1, lan1), to(2, lan2)], 1],
  ['one address for all mail', [to(1, 'tcp dport 25'), to(1, lan1), to(2, lan2)], 1],
])('NAT ports of two MASTERs with %s', (_name, rules, overlaps) => {
  const nft = `table ip site {\n\tchain out {\n${rules.map((it) => `\t\t${it}\n`).join('')}\t}\n}\n`;
  const facts = sourceNatFacts({ nft, saved: {} }, {});
  const nodes = ['fw1', 'fw2'].map((node) => ({ node, facts }));
  expect(natPortProblems(nodes, gateways).map(({ code }) => code)).toEqual(
    Array(overlaps).fill('nat-ports-overlap'),
  );
});
