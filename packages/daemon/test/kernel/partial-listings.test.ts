import { describe, expect, it } from 'vitest';
import { ADVICE, ERROR, firewallAfter, worst } from '../support/compared-firewalls.ts';
import { profileAfter } from '../support/listed-profile.ts';
import { sourceNatFacts } from '../support/nat-facts.ts';

const native = (chain: string, rules: string, more = '', priority = 0): string =>
  `nft 'table ip filter { ${more} chain ${chain} { type filter hook ${chain.toLowerCase()} priority ${priority}; ${rules}; }; }'`;
const nat = `nft 'table ip nat { chain postrouting { type nat hook postrouting priority 100; snat to $; }; }'`;
const established = native('forward', 'policy drop; ct state established accept');
const ban = 'iptables -N ban; iptables -A INPUT -j ban; iptables -A ban -s 10.0.0.1 -j REJECT';
const set = 'set s { type ipv4_addr; };';

describe('V2: a table that iptables-save shows only in part', () => {
  it.each([
    [ERROR, native('forward', 'policy drop; $'), 'ct state established accept', 'counter'],
    [ERROR, nat, '192.0.2.1', '192.0.2.2'],
    [ERROR, native('forward', 'jump a', 'chain a { counter $; };'), 'accept', 'drop'],
    [ERROR, native('FORWARD', 'counter $', '', 5), 'accept', 'drop'],
    [ERROR, native('FORWARD', 'tcp dport { 1, $ } counter drop'), '2', '3'],
    [ERROR, native('FORWARD', 'tcp dport { 1, $ } limit rate 1/second counter drop'), '2', '3'],
    [ERROR, native('FORWARD', 'jump a', 'chain a { tcp dport { 1, $ } drop; };'), '2', '3'],
    ['sets-differ', native('FORWARD', 'ip saddr @s counter accept', set), '', ''],
    [ERROR, `iptables -A FORWARD -j DROP; nft 'add table ip filter { $ }'`, 'flags dormant;', ''],
    [
      ERROR,
      `iptables -N a; iptables -A a -m recent --rcheck --seconds $ -j DROP; ${native('forward', 'jump a')}`,
      '1',
      '2',
    ],
    [ADVICE, `${established}; $`, ban, 'true'],
    [ADVICE, `iptables -A FORWARD -j DROP; $`, native('input', 'ip saddr @s drop', set), 'true'],
  ])('%s: `%s` with `%s` and `%s`', async (code, script, ...sides) =>
    expect(await worst(...sides.map((it) => firewallAfter(script.replace('$', it))))).toBe(code),
  );

  it('equals the same rules on a firewall without iptables', async () => {
    const firewall = firewallAfter(established);
    expect(await worst(firewall, { ...firewall, saved: {} })).toBeUndefined();
  });

  it('has its source NAT in the host facts', () => {
    const facts = sourceNatFacts(firewallAfter(nat.replace('$', '192.0.2.1')), {});
    expect(JSON.stringify(facts)).toContain('snat to 192.0.2.1');
  });

  it('is not assumed where iptables has made all rules', async () => {
    const rules = [
      '! -s 10.0.0.0/8 -d 10.0.0.1/255.0.0.255 -i eth+ ! -o br0 -j ACCEPT',
      '-p tcp ! --dport 1:9 --sport 5 -g ban',
      '-p tcp -m tcp -j RETURN',
      '-p tcp --syn -m multiport --dports 1,2 -m comment --comment "a { b" -j DROP',
      '-m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT',
      '-m connlimit --connlimit-above 5 -j REJECT',
      '-m hashlimit --hashlimit-above 1/s --hashlimit-mode srcip --hashlimit-name a -j DROP',
      '-m limit --limit 1/s -j LOG --log-prefix "a "',
      '-p icmp --icmp-type 8 -m mark --mark 1/3 -j NFQUEUE',
      '-f -j MARK --set-mark 1',
      '! -p 112',
      '-s 10.0.0.1 -m comment --comment a -j ACCEPT',
    ];
    const firewall = firewallAfter(
      [ban, ...rules.map((it) => `iptables -A FORWARD ${it}`)].join(';'),
    );
    expect(await worst(firewall, { ...firewall, nft: '' })).toBeUndefined();
  });
});

it.each([
  ['limit l { rate $/second; };', 'limit name l accept'],
  ['quota q { $ mbytes; }; map m { type ipv4_addr : quota; };', 'quota name ip saddr map @m drop'],
  ['ct timeout t { protocol tcp; policy = { established: $ }; };', 'ct timeout set t'],
])('the object `%s` is compared', async (object, rule) => {
  const sides = ['1', '2'].map((it) => native('forward', rule, object.replace('$', it)));
  expect(await worst(...sides.map(firewallAfter))).toBe(ERROR);
});

describe('a profile', () => {
  const withoutNft = `mount -t tmpfs none /dev/shm
    for it in iptables-save ip6tables-save; do cp /usr/sbin/xtables-nft-multi /dev/shm/$it; done
    mount --bind /dev/shm /usr/sbin`;
  const mixed = (chain: string): string =>
    `${native('FORWARD', 'ct state established accept')}; iptables -A ${chain} -m recent --rcheck -j DROP`;

  it.each([
    [mixed('FORWARD'), ['no tool shows the options of recent in nft ip filter']],
    [mixed('INPUT'), []],
    [`${established}; ${withoutNft}`, ['nft is not installed']],
    [`${established.replace('ip filter', 'inet t')}; ${withoutNft}`, ['nft is not installed']],
    [`${ban}; ${withoutNft}`, []],
  ])('after `%s` has the gaps %j', (script, gaps) =>
    expect(profileAfter(script).gaps).toEqual(gaps),
  );

  it('has the members of a list of ipsets', () => {
    const { sets, forwarded } =
      profileAfter(`ipset create guests hash:ip; ipset add guests 192.0.2.9
      ipset create all list:set; ipset add all guests
      iptables -A FORWARD -m set --match-set all src -j ACCEPT`);
    expect(sets['ipset guests']).toBeTruthy();
    expect(Object.values(forwarded!.views)[0]!.sets).toContain('ipset guests');
  });

  it.each([
    ['input', []],
    ['forward', ['the rules use more than 256 sets']],
  ])('with 256 more sets on the %s hook has the gaps %j', (hook, gaps) => {
    const names = Array.from({ length: 256 }, (_, at) => `s${at}`);
    const many = native(
      hook,
      names.map((it) => `ip saddr @${it} drop`).join(';'),
      names.map((it) => `set ${it} { type ipv4_addr; };`).join(''),
    );
    const last = native('forward', 'ip saddr @s drop', set);
    const script = `${many.replace('ip filter', 'ip a')}; ${last.replace('ip filter', 'ip b')}`;
    expect(profileAfter(script).gaps).toEqual(gaps);
  });
});

describe('V4: a bridge with another name on each firewall', () => {
  const docker = (bridge: string, address = '172.18.0.1', more = 'true') => {
    const script = `ip link add ${bridge} up type bridge; ip address add ${address}/16 dev ${bridge}
      iptables -P FORWARD DROP; iptables -N DOCKER
      iptables -A FORWARD -o ${bridge} -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT
      iptables -A FORWARD -o ${bridge} -j DOCKER
      iptables -A FORWARD -i ${bridge} ! -o ${bridge} -j ACCEPT
      iptables -t nat -A POSTROUTING -s ${address}/16 ! -o ${bridge} -j MASQUERADE
      ${more}`;
    const { networks, bridges } = profileAfter(script).forwarded!.links;
    return { ...firewallAfter(script), networks, bridges, ignore: ['DOCKER*'] };
  };
  const port = (bridge: string): string =>
    `ip link add v0 up master ${bridge} type veth peer name v1; ip link set v1 up; sleep 1.1`;

  it('is advice, with and without containers', async () => {
    const first = docker('br-1f', '172.18.0.1', port('br-1f'));
    expect(await worst(first, docker('br-2e'))).toBe(ADVICE);
    expect(await worst(first, docker('br-2e', '172.19.0.1'))).toBe(ADVICE);
  });

  it('is an error with a VIP, an uplink, a shared link or another rule', async () => {
    const first = docker('br-1f', '172.18.0.1', port('br-1f'));
    const uplink = `ip link add v0 up type veth peer name v1; ip link set v1 up
      ip link add link v0 name m0 up master br-2e type macvlan; sleep 1.1`;
    expect(await worst({ ...first, withVips: ['br-1f'] }, docker('br-2e'))).toBe(ERROR);
    expect(await worst(first, docker('br-2e', '172.18.0.2', port('br-2e')))).toBe(ERROR);
    for (const more of [uplink, 'iptables -A FORWARD ! -i br-2e -j ACCEPT'])
      expect(await worst(first, docker('br-2e', '172.18.0.1', more))).toBe(ERROR);
  });
});
