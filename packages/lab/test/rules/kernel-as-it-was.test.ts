import { expect, it } from 'vitest';
import { elementsOf, firewallWith, interpose, listing, site, unconfirmed } from './small-site.ts';

it('R6: an undo gives back the bans and the rules by hand, and keeps what has changed meanwhile', async () => {
  const sets = (range) => `set plain { type ipv4_addr; flags timeout; }
    set ranges { type ipv4_addr; flags interval, timeout; elements = { ${range} }; }`;
  const rules = 'ip saddr @plain drop; ip saddr @ranges drop';
  const firewall = await firewallWith(site(sets('10.9.0.0/24'), rules));
  await firewall.nft('add element inet fw plain { 10.0.1.0 timeout 1h, 10.7.0.1 }');
  await firewall.nft('add element inet fw ranges { 10.0.2.0 timeout 1h comment "x", 10.8.0.0/16 }');
  await firewall.nft('insert rule inet fw forward ip saddr 10.0.3.0 drop');
  const [before, passing] = [await listing(firewall), await firewall.path.probe()];
  expect(passing.join()).not.toMatch(/10\.0\.[123]\.0/);

  const changed = site(sets('10.0.2.0/24, 10.8.1.0/24'), rules);
  await firewall.apply(changed, ...unconfirmed);
  expect(await elementsOf(firewall, 'set inet fw ranges')).toEqual([
    '10.0.2.0/24',
    '10.8.0.0/24',
    '10.8.1.0/24',
    '10.8.2.0-10.8.255.255',
  ]);
  await firewall.raftwall('rules', 'cancel');
  expect(await listing(firewall)).toEqual(before);
  expect(await firewall.path.probe()).toEqual(passing);

  await firewall.apply(changed, ...unconfirmed);
  await firewall.nft(
    'delete element inet fw plain { 10.7.0.1 }; add element inet fw ranges { 10.6.0.1 }',
  );
  await firewall.raftwall('rules', 'cancel');
  expect(await elementsOf(firewall, 'set inet fw plain')).toEqual(['10.0.1.0 timeout 1h']);
  expect(await elementsOf(firewall, 'set inet fw ranges')).toEqual([
    '10.0.2.0 timeout 1h comment "x"',
    '10.6.0.1',
    '10.8.0.0/16',
    '10.9.0.0/24',
  ]);
});

it('every kind of object goes through a change and its undo, and is no drift', async () => {
  const objects = (port) => `counter web { }
    quota month { over 500 mbytes }
    limit slow { rate 10/second }
    ct helper ftp-21 { type "ftp" protocol tcp; }
    set fixed { type inet_service; flags constant; elements = { 1, ${port} }; }
    set seen { type ipv4_addr; flags dynamic, timeout; timeout 1h; }
    set pairs { typeof ip saddr . udp dport; flags interval; counter; elements = { 10.0.0.0/8 . 1-${port} }; }
    set names { type ifname; elements = { "eth0" }; }
    set six { type ipv6_addr; flags interval; auto-merge; elements = { fd00::/64, fd00:${port}::/32 }; }
    map counters { type ipv4_addr : counter; elements = { 10.0.1.0 : "web" }; }
    map chains { type ipv4_addr : verdict; elements = { 10.0.1.0 : jump other }; }
    chain other { counter; quota 100 mbytes; }`;
  const rules = `update @seen { ip saddr counter }
    meter flood { ip saddr limit rate 1000/second } counter name "web"
    counter name ip saddr map @counters
    quota name "month" drop
    ip saddr . udp dport @pairs ip saddr vmap @chains
    tcp dport @fixed jump { counter; }`;
  const firewall = await firewallWith(site(objects(2000), rules));
  await firewall.nft(`add element inet fw pairs { 11.0.0.0/8 . 5-6 comment "by hand" }; add element inet fw six { fd00:0:0:1::/64 };
    add element inet fw chains { 10.0.2.0 : goto other }; add element inet fw counters { 10.0.2.0 : "web" }`);
  await firewall.path.probe();
  const before = await listing(firewall);
  expect(await firewall.apply(site(objects(2000), rules), '--yes')).toContain('No change');
  await firewall.apply(site(objects(3000), rules), ...unconfirmed);
  expect((await listing(firewall)).join()).toMatch(
    /10\.0\.2\.0 : goto other.*by hand.*fd00::\/63.*fd00:3000::/s,
  );
  await firewall.raftwall('rules', 'cancel');
  const sortedWords = (lines) =>
    lines.map((it) =>
      it
        .split(/[\s,]+/)
        .sort()
        .join(' '),
    );
  expect(sortedWords(await listing(firewall))).toEqual(sortedWords(before));
  await firewall.apply('flush ruleset', '--force', ...unconfirmed);
  expect(await firewall.nft('list tables')).not.toContain('inet fw');
  await firewall.raftwall('rules', 'cancel');
  expect(sortedWords(await listing(firewall)).filter((it) => !it.includes('rate'))).toEqual(
    sortedWords(before).filter((it) => !it.includes('rate')),
  );
  expect(await firewall.apply(site(objects(2000), rules), '--yes')).toContain('No change');
});

it('rules that nft lists in a form with another meaning, or that it refuses, are undone exactly', async () => {
  const rules = 'ct state == established|related counter; meta hour != "06:00"-"22:00" counter';
  const firewall = await firewallWith(site('', rules));
  const bytecode = async () =>
    (await firewall.namespace.exec('nft', ['--debug=netlink', 'list table inet fw'])).match(
      /^\s+\[ .*/gm,
    );
  const before = await bytecode();
  await firewall.apply(site('', 'drop'), ...unconfirmed);
  await firewall.raftwall('rules', 'cancel');
  expect(await bytecode()).toEqual(before);
});

it('a map of ranges with a catch-all goes through a change and its undo', async () => {
  const map =
    'map m { type ipv4_addr : verdict; flags interval; elements = { 10.0.1.0/24 : accept, * : drop } }';
  const firewall = await firewallWith(site(map, 'ip saddr vmap @m'));
  for (const byHand of ['list tables', 'add rule inet fw forward counter']) {
    await firewall.nft(byHand);
    const before = await listing(firewall);
    await firewall.apply(site(map, 'drop'), ...unconfirmed);
    await firewall.raftwall('rules', 'cancel');
    expect(await listing(firewall)).toEqual(before);
  }
});

it('a chain by hand that uses the unconfirmed rules does not keep them in force', async () => {
  const firewall = await firewallWith(site('chain logged { }'));
  const before = await listing(firewall);
  await firewall.apply(site('chain logged { }', 'drop'), ...unconfirmed);
  await firewall.nft('table inet fw { chain emergency { jump logged; }; }');
  await firewall.raftwall('rules', 'cancel');
  expect(await listing(firewall)).toEqual(before);
});

it.for(['before', 'during'])(
  'R9: an interface that goes %s a change keeps no mistake in force',
  async (when) => {
    const text = `${site('set links { type iface_index; elements = { "vlan20" }; }', 'iif { "vlan20", "lo" } oifname "vlan20" drop')}
    table netdev early { chain c { type filter hook ingress device "vlan20" priority 0; }; }`;
    const firewall = await firewallWith(text);
    const passing = await firewall.path.probe();
    if (when === 'before') await firewall.namespace.ip(['link delete vlan20']);
    await firewall.apply(site('', 'drop'), ...unconfirmed);
    if (when === 'during') await firewall.namespace.ip(['link delete vlan20']);
    expect(await firewall.path.probe()).toEqual([]);
    await firewall.raftwall('rules', 'cancel');
    expect(await firewall.path.probe()).toEqual(passing);
    expect(await firewall.nft('list table inet fw')).toMatch(
      /iif \{ "lo", \d+ \} oifname "vlan20" drop/,
    );
    expect(await firewall.apply(site('', 'counter'), '--yes')).toContain('confirmed');
  },
);

it('R9: an undo that fails does not block the next change, whose undo goes back before both', async () => {
  const firewall = await firewallWith(site('', 'udp dport 1001 drop'));
  const before = await listing(firewall);
  await firewall.apply(site('', 'drop'), ...unconfirmed);
  const repair = interpose(
    firewall,
    `if [ "$1" = -f ]; then cat >${firewall.root}/input; ! grep -q 'dport 1001' ${firewall.root}/input || exit 1; set -- -f ${firewall.root}/input; fi`,
  );
  await expect(firewall.raftwall('rules', 'cancel')).rejects.toThrow();
  await firewall.apply(`${site('', 'udp dport 1002 drop')}table ip more { }`, ...unconfirmed);
  expect((await firewall.path.probe()).join()).toMatch(/^(?!.*1002).*1001/);
  repair();
  await firewall.raftwall('rules', 'cancel');
  expect(await listing(firewall)).toEqual(before);
});

it('R10: an undo waits for no check', async () => {
  const firewall = await firewallWith(site(''));
  await firewall.apply(site('', 'drop'), '--confirm-within', '4s');
  interpose(firewall, '[ "$1" != --check ] || exec sleep 25');
  const diff = firewall.diff(site('', 'counter')).catch(String);
  await expect.poll(() => firewall.path.probe(), { timeout: 15_000 }).not.toEqual([]);
  expect(await diff).toContain('the rules have changed during the check');
});
