import { bucketOf } from '@raftwall/replicator';
import { expect, it } from 'vitest';
import { parsePrefix } from '../../src/config/ip.ts';
import { ExpectedTies } from '../../src/steering/expected-ties.ts';

const placeOf = ([first]) => ({ 10: 'home', 253: 'home', 127: 'own' })[first] ?? 'outside';
const textsOf = (rule) =>
  rule.startsWith('-')
    ? {
        nft: '',
        saved: {
          iptables: `*nat\n:web - [0:0]\n-A PREROUTING ${rule}\n-A web -j DNAT --to-destination 10.0.0.1:80\n`,
        },
      }
    : {
        nft: `table inet t {\n\tchain c {\n\t\ttype nat hook prerouting priority dstnat; policy accept;\n\t\t${rule}\n\t}\n}\n`,
        saved: {},
      };
const find = (rule) => new ExpectedTies(['lan0'], placeOf).find(textsOf(rule));

it.each([
  ['-d 192.0.2.1/32 -j web', ['192.0.2.1']],
  ['-d 192.0.2.2/31 -i lan+ -j NETMAP --to 10.0.0.0/31', ['192.0.2.2', '192.0.2.3']],
  ['-d 192.0.2.1/32 -i wan0 -j web', []],
  ['-p tcp -m tcp --dport 80 -j web', []],
  ['-i lan0 -m addrtype --dst-type LOCAL -j web', []],
  ['iifname "lan0" tcp dport 80 dnat ip to 127.0.0.1:3128', []],
  ['ip daddr 192.0.2.1 dnat ip to 192.0.2.9', ['192.0.2.1', '192.0.2.9']],
  ['ip6 daddr 2001:db8::1 dnat ip6 to [fd00::1]:80', ['2001:db8::1']],
  [
    'dnat ip to ip daddr map { 192.0.2.1 : 10.0.0.1, 192.0.2.7 : 10.0.0.2 }',
    ['192.0.2.1', '192.0.2.7'],
  ],
])('%s ties the buckets of %j', async (rule, hosts) => {
  expect(await find(rule)).toEqual(new Set(hosts.map((it) => bucketOf(parsePrefix(it).bytes))));
});

it.each([
  '-s 10.0.0.0/8 ! -d 10.0.0.1/32 -j web',
  'iifname "lan0" udp dport 53 dnat ip to 10.0.0.1',
])('%s ties all buckets', async (rule) => expect((await find(rule)).size).toBe(120));
