import { describe, expect, it } from 'vitest';
import {
  ERROR,
  type Firewall,
  firewallAfter,
  listed,
  problemsOf,
} from '../support/compared-firewalls.ts';
import { profileAfter } from '../support/listed-profile.ts';

const input = (rules: string, more = ''): string =>
  `nft 'table inet t { ${more} chain c { type filter hook input priority 0; ${rules}; }; }'`;
const closed = (rules = 'counter', more = ''): string =>
  input(`policy drop; ct state established,related accept; ${rules}`, more);

async function errors(site: Partial<Firewall>, ...scripts: string[]): Promise<string[]> {
  const problems = await problemsOf(...scripts.map((it) => ({ ...firewallAfter(it), ...site })));
  return problems.filter(({ code }) => code === ERROR).map(({ message }) => message);
}

describe('V3: neighbor discovery', () => {
  const site = { routes: ['ipv6'], networks: { eth0: 'fd00::/64' } };
  const discovery = 'icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert }';
  const healthy = closed('meta l4proto ipv6-icmp accept');
  /** Whether a neighbor on eth0 learns the firewall's MAC address. */
  const isResolved = (script: string): boolean =>
    listed(`${script}
      unshare --net sh -ec "ip link add peer type veth peer name eth0 netns $$
        nsenter -t $$ -n sh -ec 'ip link set eth0 up; ip address add fd00::1/64 dev eth0 nodad'
        ip link set peer up; ip address add fd00::2/64 dev peer nodad
        bash -c 'echo >/dev/udp/fd00::1/9'; sleep 2.3; ip neighbor show fd00::1"`).includes(
      'lladdr',
    );

  it.each([
    [false, closed()],
    [false, closed('icmpv6 type echo-request accept; ip6 saddr fd00::9 accept')],
    [false, closed(`iifname != eth0 ${discovery} accept`)],
    [false, input(`meta nfproto ipv6 drop; ${discovery} accept`)],
    [false, `${healthy}; ip6tables -P OUTPUT DROP`],
    [false, 'ip6tables-legacy -A INPUT -p icmpv6 --icmpv6-type 135 -j DROP'],
    [true, closed(`ip6 hoplimit 255 ${discovery} accept`)],
    [
      true,
      closed('meta protocol vmap { ip : drop, ip6 : jump a }', `chain a { ${discovery} accept; };`),
    ],
    [true, closed('ct state vmap { invalid : drop, related : accept }; iifname "eth*" accept')],
    [true, `${healthy}; ip6tables -A INPUT -s fd00::9 -j DROP; iptables -P INPUT DROP`],
    [
      true,
      'ip6tables -N a; ip6tables -A a -p 58 -j RETURN; ip6tables -A a -j DROP; ip6tables -A INPUT -j a',
    ],
  ])('the kernel and the comparison agree: %s after `%s`', async (works, script) => {
    expect(isResolved(script)).toBe(works);
    expect(await errors(site, healthy, script)).toHaveLength(works ? 0 : 1);
  });

  it('counts only where IPv6 is routed, and can be ignored', async () => {
    expect(await errors(site, healthy, closed())).toEqual([
      'The input rules of fw2 block ICMPv6 (IPv6, neighbor solicitations) on eth0. Those of fw1 accept it.',
    ]);
    expect(await errors({ ...site, routes: [] }, healthy, closed())).toEqual([]);
    expect(await errors({ ...site, ignore: ['ICMPv6'] }, healthy, closed())).toEqual([]);
  });
});

describe('V3: routing and tunnels', () => {
  it.each([
    ['BGP', 'ip saddr 192.0.2.1 tcp dport { 22, 179 }', '-p tcp -m multiport --dports 22,179'],
    ['BGP', 'ip saddr . tcp dport { 192.0.2.1 . 179 }', '-s 192.0.2.1'],
    ['OSPF', 'iifname eth0 ip protocol 89', '-i eth+ -p 89'],
    ['BFD', 'udp dport 3784-3785', '-p udp --dport 3784:3785'],
    ['GRE', 'meta l4proto gre', '-p 47'],
    ['ESP', 'meta l4proto { icmp, esp }', '-p 50'],
    ['IKE', 'udp dport { 500, 4500 }', '-p udp --dport 4500'],
  ])(
    'a missing rule for %s is an error where that is used: `%s`, `%s`',
    async (protocol, nft, saved) => {
      const policy = 'iptables -P INPUT DROP';
      for (const sides of [
        [closed(`${nft} accept`), closed('ip saddr 10.1.0.9 accept')],
        [`${policy}; iptables -A INPUT ${saved} -j ACCEPT`, policy],
      ]) {
        expect(await errors({ protocols: [protocol] }, ...sides)).toEqual([
          expect.stringContaining(`fw2 block ${protocol}`),
        ]);
        expect(await errors({}, ...sides)).toEqual([]);
      }
    },
  );

  const bgp = 'iifname eth0 ip saddr 192.0.2.1 tcp dport 179 accept';

  it.each([
    ['a ban from all ports', `${closed(bgp)}; iptables -A INPUT -s 10.0.0.1 -p tcp -j REJECT`],
    ['another neighbor', closed(bgp.replace('2.1', '2.5'))],
    ['access for an operator', closed(`${bgp}; iifname eth1 accept; ip saddr 10.1.0.9 accept`)],
    [
      'a rule that iptables-save prints without its ports',
      input('tcp dport { 1, 2 } drop')
        .replace('inet t', 'ip filter')
        .replace('chain c', 'chain INPUT'),
    ],
    ['no rules', 'true'],
  ])('a firewall with %s is no error', async (_, script) =>
    expect(await errors({ protocols: ['BGP'] }, closed(bgp), script)).toEqual([]),
  );

  it('the use of a protocol shows in the sockets and the IPsec policies', () => {
    const policy = 'ip xfrm policy add dir out src 192.0.2.1 dst 192.0.2.2 tmpl proto esp';
    const sockets = `(await import('node:net')).createServer().listen(179);
      (await import('node:dgram')).createSocket('udp4').bind(3784);
      const socket = (await import('koffi')).default.load('libc.so.6').func('int socket(int, int, int)');
      for (const protocol of [47, 89]) socket(2, 3, protocol);`;
    expect(profileAfter('true').protocols).toEqual([]);
    expect(profileAfter(policy, sockets).protocols).toEqual(['BGP', 'OSPF', 'BFD', 'GRE', 'ESP']);
  });
});
