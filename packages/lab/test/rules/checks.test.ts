import { expect, it } from 'vitest';
import { elementsOf, firewallWith, interpose, listing, site, unconfirmed } from './small-site.ts';

it('a rule by hand between the check and the load stops the change', async () => {
  const set = 'set s { type ipv4_addr; }';
  const firewall = await firewallWith(site(set));
  const byHand = '$real insert rule inet fw forward ip saddr 10.0.1.0 drop';
  interpose(
    firewall,
    `case "$*" in "list sets inet" | "list table inet fw") $real "$@"; exec ${byHand} ;; esac`,
  );
  await expect(firewall.apply(site(set, 'counter'), ...unconfirmed)).rejects.toThrow(
    'were changed with nft after the check',
  );
  expect((await firewall.path.probe()).join()).not.toContain('10.0.1.0');
});

it('R13: nothing is loaded if a set cannot be listed, or if the file has a host name', async () => {
  const set = (element) => `set banned { type ipv4_addr; elements = { ${element} }; }`;
  const firewall = await firewallWith(site(set('10.9.0.1')));
  await firewall.nft('add element inet fw banned { 10.0.1.0 }');
  const before = await listing(firewall);
  await expect(firewall.apply(site(set('mail.example.test')), '--yes')).rejects.toThrow(
    /site.nft:3: .*a host name cannot be resolved at a boot/,
  );
  interpose(firewall, 'case "$*" in *"list set"*) exit 1 ;; esac');
  await expect(firewall.apply(site(set('10.9.0.2')), '--yes')).rejects.toThrow('cannot be listed');
  expect(await listing(firewall)).toEqual(before);
});

it('a ban that does not fit into the new set is named, and nothing changes', async () => {
  const firewall = await firewallWith(site('set banned { type ipv4_addr; flags timeout; }'));
  await firewall.nft('add element inet fw banned { 10.0.1.0 timeout 1h }');
  await expect(firewall.diff(site('set banned { type ipv4_addr; }'))).rejects.toThrow(
    /does not fit into the set inet fw banned/,
  );
  expect(await firewall.diff(site('set banned { type ipv6_addr; }'))).toContain(
    'loses its run-time elements',
  );
});

it('R2, R21: `diff` suggests iifname, and a file may end with `list ruleset`', async () => {
  const firewall = await firewallWith(`${site('', 'iif lo accept')}list ruleset\n`);
  expect(await firewall.diff(site('', 'iif "vlan20" accept'))).toMatch(
    /other.nft:6: iif needs .* Use iifname/,
  );
  expect(
    await firewall.diff(site('', 'iif != "lo" fib saddr . iif oif missing drop')),
  ).not.toContain('iifname');
});

it('R19: a small file cannot exhaust the memory or the time of nft', async () => {
  const firewall = await firewallWith(site(''));
  const levels = Array.from({ length: 15 }, (_, at) => at);
  const defines = levels.map((at) => `define v${at + 1} = { ${Array(8).fill(`$v${at}`)} }`);
  const nested = `define v0 = 1\n${defines.join('\n')}\n${site('', 'tcp dport $v15 drop')}`;
  await expect(firewall.diff(nested)).rejects.toThrow('MiB of memory');
  const tables = Array.from({ length: 20_000 }, (_, at) => `table t${at}`);
  await expect(firewall.diff(tables.join('\n'))).rejects.toThrow(
    'other.nft:257: a ruleset may have 256 tables',
  );
  const chains = levels.map((at) => `chain c${at + 1} { ${`jump c${at}; `.repeat(8)}}`);
  await expect(
    firewall.diff(site(`chain c0 { }\n${chains.join('\n')}`, 'jump c15')),
  ).rejects.toThrow('too many paths');
});

it('R19: a set of 120,000 ranges goes through changes and an undo', async () => {
  const set = (count) => {
    const ranges = Array.from(
      { length: count },
      (_, at) => `${11 + (at >> 15)}.${(at >> 7) & 255}.${2 * (at & 127)}.0/24`,
    );
    return `set big { type ipv4_addr; flags interval; elements = { ${ranges} }; }`;
  };
  const firewall = await firewallWith(site(set(120_000), 'ip saddr @big drop'));
  await firewall.nft('add element inet fw big { 10.0.1.0 }');
  await firewall.apply(site(set(119_000), 'ip saddr @big drop'), ...unconfirmed);
  expect(await elementsOf(firewall, 'set inet fw big')).toHaveLength(119_001);
  await firewall.raftwall('rules', 'cancel');
  expect(await elementsOf(firewall, 'set inet fw big')).toHaveLength(120_001);
});

it('a file that would open the firewall or end its NAT needs --force', async () => {
  const nat =
    'table ip nat { chain out { type nat hook postrouting priority 100; udp dport 9 masquerade; }; }';
  const filter = site('', 'policy drop;');
  const firewall = await firewallWith(`${filter}${nat}`);
  const before = await listing(firewall);
  const snippet =
    'table inet emergency { chain c { type filter hook forward priority -10; ip saddr 10.6.6.6 drop; }; }';
  await expect(firewall.apply(snippet, '--yes')).rejects.toThrow(
    /have a forward chain with policy drop and a NAT chain, and the new ones do not.*--force/,
  );
  await expect(firewall.apply(`flush ruleset\n${nat}`, '--yes')).rejects.toThrow('a forward chain');
  await expect(firewall.apply(filter, ...unconfirmed)).rejects.toThrow('a NAT chain');
  expect(await firewall.diff(filter)).toMatch(/so it removes them: ip nat.*a NAT chain/s);
  expect(await listing(firewall)).toEqual(before);
  await firewall.apply(filter, '--yes', '--force');
  expect(await firewall.nft('list tables')).not.toContain('ip nat');
  await firewall.raftwall('rules', 'rollback', '--yes');
  expect(await listing(firewall)).toEqual(before);
});
