import { describe, expect, it } from 'vitest';
import {
  ADVICE,
  ERROR,
  type Firewall,
  listed,
  problemsOf,
  worst,
} from '../support/compared-firewalls.ts';

const chain = (hook: string, rules: string): string =>
  `chain ${hook}_ { type filter hook ${hook} priority 0; ${rules}; };`;
const forward = (rules: string): string => chain('forward', rules);

function nft(body: string, family = 'inet'): Firewall {
  return { nft: listed(`nft 'table ${family} t { ${body} }'; nft -s -t list ruleset`), saved: {} };
}

/** A rule without a command is appended to FORWARD. */
function iptables(rules: string, tool = 'iptables'): Firewall {
  const commands = (rules.match(/[^;]+/g) ?? []).map(
    (it) => `${tool} ${/-[ANP] /.test(it) ? '' : '-A FORWARD'} ${it};`,
  );
  const set = rules.includes('-set s') ? 'ipset create s hash:ip;' : '';
  return { nft: '', saved: { [tool]: listed(`${set} ${commands.join('')} ${tool}-save`) } };
}

const swapped = (rules: string): string => rules.split(';').reverse().join(';');
const tools = ['iptables', ...(process.env['RAFTWALL_TEST_LONG'] ? ['iptables-legacy'] : [])];

describe.each(tools)('%s', (tool) => {
  const compare = (...sides: string[]) => worst(...sides.map((it) => iptables(it, tool)));
  const knock = '-m recent --rcheck --name door -j ACCEPT';

  it.each([
    [ADVICE, '-N a', '-N b; -j b'],
    [ADVICE, '-N ban; -A INPUT -j ban; -A ban -s 10.0.0.1 -j REJECT; -P OUTPUT DROP', ''],
    [ADVICE, '-N a; -A a -j DROP; -p tcp -j a', '-N b; -A b -j DROP; -p tcp -j b'],
    [ADVICE, '-m limit --limit 1/s -j LOG --log-prefix "a -j DROP"', '-p tcp'],
    [ADVICE, '-p tcp -m comment --comment "a b" -j DROP', '-p tcp -j DROP; -p tcp -j DROP'],
    [ERROR, '-N ban; -A INPUT -j ban; -j ban; -A ban -j DROP', '-N ban; -j ban'],
    [ERROR, '-N a; -p tcp -g a; -j DROP', '-j DROP'],
    [ERROR, '-N LOGDROP; -A LOGDROP -j DROP; -j LOGDROP', ''],
    [ERROR, '-P FORWARD DROP', ''],
    [ERROR, '-P INPUT DROP; -A INPUT -p 112 -j ACCEPT', '-P INPUT DROP'],
    [ERROR, '-A OUTPUT -d 224.0.0.18 -j DROP', ''],
    [ERROR, '-A INPUT -s 192.0.2.11 -j DROP', ''],
    [ADVICE, '-A INPUT -s 192.0.2.11 -p tcp --dport 112 -j DROP; -A INPUT -p 112 -j LOG', ''],
    [ERROR, '-t raw -A PREROUTING -j NOTRACK', ''],
    [ERROR, '-m comment --comment "a -i gone -j LOG" -j DROP', ''],
    [ERROR, '-m limit --limit 1/s -j ACCEPT; -j DROP', '-m limit --limit 1/s -j ACCEPT'],
    [ERROR, `${knock}; -A INPUT -m recent --set --name door`, knock],
  ])('%s: `%s` and `%s`', async (code, ...sides) => expect(await compare(...sides)).toBe(code));

  it.each([
    [ADVICE, '-p tcp -j ACCEPT; -s 10.0.0.1 -j ACCEPT'],
    [ADVICE, '-s 10.0.0.0/24 -j DROP; -s 10.0.1.0/24 -j ACCEPT'],
    [ERROR, '-s 10.0.0.0/23 -j DROP; -s 10.0.1.0/24 -j ACCEPT'],
    [ERROR, '-p tcp --dport 9:100 -j DROP; -p tcp --dport 80 -j ACCEPT'],
    [ERROR, '-i eth+ -j DROP; -i eth1 -j ACCEPT'],
    [ERROR, '! -i eth0 -j DROP; -i eth1 -j ACCEPT'],
  ])('%s: the order of `%s`', async (code, rules) =>
    expect(await compare(rules, swapped(rules))).toBe(code),
  );

  it.each([
    [ADVICE, '-A INPUT -m set --match-set s src -j DROP'],
    ['sets-differ', '-m set --match-set s src -j DROP'],
  ])('%s: the set of `%s`', async (code, rule) => expect(await compare(rule, rule)).toBe(code));
});

describe('nftables', () => {
  const set = 'set s { type ipv4_addr; };';
  const map = `map m { type ipv4_addr : verdict; }; ${forward('ip saddr vmap @m')}`;
  const helper = `ct helper h { type "$" protocol tcp; }; ${forward('ct helper set "h"')}`;

  it.each([
    [ADVICE, `${set} ${chain('input', 'ip saddr @s $')}`, 'drop', 'drop'],
    ['sets-differ', `${set} ${forward('ip saddr @s $')}`, 'drop', 'drop'],
    [ADVICE, chain('input', '$'), 'drop', 'accept'],
    [ADVICE, `flags dormant; ${forward('$')}`, 'drop', 'accept'],
    [ADVICE, forward('tcp dport 1 $'), 'counter log prefix "a" flags all drop comment "b"', 'drop'],
    [ADVICE, forward('iifname $ drop'), '{ eth0, gone }', 'eth0'],
    [ERROR, `$ ${forward('drop')}`, 'flags dormant;', ''],
    [ERROR, chain('input', 'ip protocol 112 $'), 'drop', 'accept'],
    [ERROR, chain('input', 'policy drop; meta l4proto { icmp, $ } accept'), '112', 'gre'],
    [ERROR, chain('input', 'ip saddr $ drop'), '192.0.2.11', '192.0.2.99'],
    [ERROR, forward('policy $'), 'drop', 'accept'],
    [ERROR, `chain a { $; }; ${map}`, 'drop', 'accept'],
    [
      ERROR,
      `chain a { $; }; ${forward('iifname vmap { eth0 : jump a, eth1 : drop }')}`,
      'drop',
      'accept',
    ],
    [ERROR, forward('tcp dport 1 jump { drop; }; $'), 'drop', 'accept'],
    [ERROR, forward('reject with tcp reset; $'), 'drop', 'accept'],
    [ERROR, forward('mark 1 drop; mark set 1; mark 1 $'), 'drop', 'accept'],
    [ERROR, forward('ip daddr set $'), '10.0.0.1', '10.0.0.2'],
    [ERROR, forward('$'), 'meta mark set ct mark', 'counter'],
    [ERROR, helper, 'ftp', 'irc'],
  ])('%s: `%s` with `%s` and `%s`', async (code, body, ...sides) =>
    expect(await worst(...sides.map((it) => nft(body.replace('$', it))))).toBe(code),
  );

  it.each([
    [ADVICE, 'tcp dport { 1, 2 } ct state new accept; udp dport 1 drop; tcp dport 3-9 reject'],
    [ADVICE, 'ct state invalid drop; ct state established,related accept'],
    [ERROR, 'ip6 saddr fd00::/8 drop; ip6 saddr fd00::1 accept'],
    [ERROR, 'tcp dport 1 tcp dport set 2; tcp dport 2 drop'],
    [ERROR, 'ip saddr & 0.0.0.1 == 0.0.0.1 drop; ip saddr 10.0.0.1 accept'],
  ])('%s: the order of `%s`', async (code, rules) =>
    expect(await worst(nft(forward(rules)), nft(forward(swapped(rules))))).toBe(code),
  );

  it('the input hook counts on a bridge and on an IPVS director', async () => {
    expect(await worst(nft(chain('input', 'drop'), 'bridge'), nft(''))).toBe(ERROR);
    expect(await worst({ ...nft(chain('input', 'drop')), isDirector: true }, nft(''))).toBe(ERROR);
  });
});

describe('an interface of one firewall', () => {
  const networks = { wg0: '10.8.0.0/24' };
  const own = '-i wg0 -j ACCEPT';
  const tunnel = (rules = own): Firewall => ({ ...iptables(rules), networks });

  it.each([
    [ADVICE, `${own}; -o wg+ -j ACCEPT; -t nat -A POSTROUTING -s 10.8.0.0/24 -j MASQUERADE`, ''],
    [ERROR, '-t nat -A POSTROUTING -o eth0 -j MASQUERADE', ''],
    [ERROR, '-s 10.0.0.0/8 -j DROP', ''],
    [ERROR, '! -i wg0 -j DROP', ''],
    [ERROR, `${own}; -t nat -A POSTROUTING -o wg0 -j MASQUERADE`, own],
    [ERROR, '', '-i wg0 -j DROP'],
  ])('%s: `%s` there, and `%s` on the other', async (code, left, right) =>
    expect(await worst(tunnel(left), iptables(right))).toBe(code),
  );

  it('counts if it has a VIP, or if the other firewall has it under any name', async () => {
    const [first, none] = [tunnel(), iptables('')];
    expect(await worst({ ...first, withVips: ['wg0'] }, none)).toBe(ERROR);
    expect(await worst(first, none, { ...none, networks })).toBe(ERROR);
    expect(await worst(first, { ...none, networks: { vpn: networks.wg0 } })).toBe(ERROR);
    expect(await worst(first, { ...iptables('-i vpn -j DROP'), networks: { vpn: '' } })).toBe(
      ERROR,
    );
  });
});

it('an error shows the rule that causes it, and no others', async () => {
  const both = '-i eth0 -p tcp -j ACCEPT';
  expect(
    await problemsOf(iptables(`-N a; ${both}`), iptables(`-p tcp -j DROP; ${both}`)),
  ).toMatchObject([
    { message: 'The rules of iptables filter differ. Only on fw2: `-A FORWARD -p tcp -j DROP`.' },
  ]);
});

it('an ignored jump does not hide its chain', async () => {
  const sides = ['DROP', 'ACCEPT'].map((it) => iptables(`-N a; -p udp -j a; -A a -j ${it}`));
  expect(await worst(...sides.map((it) => ({ ...it, ignore: ['udp'] })))).toBe(ERROR);
});

it('a member without views is compared line by line', async () => {
  const [plain, banning] = [iptables('-j DROP'), iptables('-j DROP; -A INPUT -j DROP')];
  const unviewed = { ...plain, lacksViews: true };
  expect(await worst(plain, unviewed)).toBeUndefined();
  expect(await worst(banning, unviewed, plain)).toBe(ADVICE);
  expect(await worst(iptables(''), unviewed)).toBe(ERROR);
});
