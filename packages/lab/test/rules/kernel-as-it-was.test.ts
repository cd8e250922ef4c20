import { spawnSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { LoneFirewall, patience } from './lone-firewall.ts';

const site = (objects, rules = '') => `flush ruleset
table inet fw {
${objects}
  chain forward {
    type filter hook forward priority filter;
    ${rules}
  }
}
`;
const unconfirmed = ['--confirm-within', '1h'];

async function firewallWith(text) {
  const firewall = await LoneFirewall.start(site(''));
  await firewall.namespace.ip(['link add vlan20 type bridge']);
  await firewall.apply(text, '--yes');
  return firewall;
}

/** Sets that stay in the kernel are listed first, so the order of the objects does not count. */
async function listing(firewall) {
  const text = await firewall.namespace.exec('nft', ['--stateless', 'list ruleset']);
  return text
    .split(/\n(?=\t?\w|\})/)
    .map((it) => it.trim())
    .sort();
}

const elementsOf = async (firewall, set) =>
  /elements = \{ (.*?) \}\n/s
    .exec(await firewall.namespace.exec('nft', ['--stateless', `list ${set}`]))?.[1]
    .split(/,\s+/)
    .sort() ?? [];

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

it('R8: a value that was changed at run time stays, unless the file changes it too', async () => {
  const map = (value) =>
    `map hosts { type inet_proto . inet_service : ipv4_addr; elements = { tcp . ssh : ${value}, udp . 53 : 10.0.0.53 }; }`;
  const firewall = await firewallWith(site(map('10.0.0.2')));
  await firewall.nft(
    'delete element inet fw hosts { tcp . 22 }; add element inet fw hosts { tcp . 22 : 10.0.0.3 }',
  );
  const value = async () => (await elementsOf(firewall, 'map inet fw hosts'))[0];
  for (const [text, during] of [
    [site(map('10.0.0.2'), 'counter'), '10.0.0.3'],
    [site(map('10.0.0.2').replace('0.53', '0.54')), '10.0.0.3'],
    [site(map('10.0.0.4')), '10.0.0.4'],
  ]) {
    await firewall.apply(text, ...unconfirmed);
    expect(await value()).toBe(`tcp . 22 : ${during}`);
    await firewall.raftwall('rules', 'cancel');
    expect(await value()).toBe('tcp . 22 : 10.0.0.3');
  }
});

it('a program that adds elements during 10 changes and undos loses none', async () => {
  const set = 'set banned { type ipv4_addr; elements = { 10.9.0.1 }; }';
  const firewall = await firewallWith(site(set));
  const stop = join(firewall.root, 'stop');
  const adding = firewall.sh(`n=0; until [ -e ${stop} ]; do
    n=$((n + 1)); nft "add element inet fw banned { 10.8.$((n / 256)).$((n % 256)) }"; sleep 0.005; done; echo $n`);
  for (let change = 1; change <= 10; change += 1) {
    await firewall.apply(site(set, `tcp dport ${change} drop`), ...unconfirmed);
    await firewall.raftwall('rules', change % 2 === 0 ? 'cancel' : 'confirm');
  }
  firewall.write('stop', '');
  const added = Number(await adding);
  expect(await elementsOf(firewall, 'set inet fw banned')).toHaveLength(added + 1);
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
  await firewall.apply('flush ruleset', ...unconfirmed);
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

it('a declared range does not expire with the ban that nft merges it with', async () => {
  const set = (more) => `set s { type ipv4_addr; flags interval, timeout; auto-merge; ${more} }`;
  const firewall = await firewallWith(site(set('')));
  await firewall.nft('add element inet fw s { 10.0.0.255 timeout 1h, 10.5.0.1 timeout 1h }');
  expect(await firewall.apply(site(set('elements = { 10.0.1.0/24 };')), '--yes')).toContain(
    'lose their timeout',
  );
  expect(await elementsOf(firewall, 'set inet fw s')).toEqual([
    '10.0.0.255-10.0.1.255',
    '10.5.0.1 timeout 1h',
  ]);
});

it('a chain by hand that uses the unconfirmed rules does not keep them in force', async () => {
  const firewall = await firewallWith(site('chain logged { }'));
  const before = await listing(firewall);
  await firewall.apply(site('chain logged { }', 'drop'), ...unconfirmed);
  await firewall.nft('table inet fw { chain emergency { jump logged; }; }');
  await firewall.raftwall('rules', 'cancel');
  expect(await listing(firewall)).toEqual(before);
});

it('a new limit holds for the hosts that a rule has added before, and its undo too', async () => {
  const limited = (rate) =>
    site(
      'set s { type ipv4_addr; flags dynamic; }',
      `update @s { ip saddr limit rate over ${rate}/second } drop`,
    );
  const firewall = await firewallWith(limited(1000));
  const rates = async () => {
    await firewall.path.probe();
    return [...new Set((await firewall.nft('list set inet fw s')).match(/\d+(?=\/second)/g))];
  };
  expect(await rates()).toEqual(['1000']);
  await firewall.apply(limited(5), ...unconfirmed);
  expect(await rates()).toEqual(['5']);
  await firewall.raftwall('rules', 'cancel');
  expect(await rates()).toEqual(['1000']);
});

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

it('R16: the same file gives a flushed set its elements again', async () => {
  const text = `define blocked = { 10.0.1.0, 10.0.2.0 }\n${site('set blocked { type ipv4_addr; }')}add element inet fw blocked $blocked`;
  const firewall = await firewallWith(text);
  await firewall.nft('flush set inet fw blocked');
  expect(await firewall.diff(text)).toMatch(/- inet fw set blocked: 10.0.[12].0 and 1 more/);
  await firewall.apply(text, '--yes');
  expect(await elementsOf(firewall, 'set inet fw blocked')).toHaveLength(2);
});

it('a permanent ban outlasts a default timeout, and another spelling of the type', async () => {
  const firewall = await firewallWith(site('set s { type ipv4_addr; }'));
  await firewall.nft('add element inet fw s { 10.0.1.0 }');
  await firewall.apply(site('set s { typeof ip saddr; timeout 10m; }'), '--yes');
  expect(await elementsOf(firewall, 'set inet fw s')).toEqual(['10.0.1.0 timeout 36500d']);
  expect(await firewall.diff(site(''))).toContain('loses its run-time elements');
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

it('R2: after a late load, the block lasts until the replicated bans are back', async () => {
  const set = 'set banned { type ipv4_addr; }';
  const firewall = await firewallWith(site(set, 'iif "vlan20" drop; ip saddr @banned drop'));
  await firewall.raftwall(
    'config',
    'apply',
    firewall.write('sets.yaml', 'sets: [{ nft: inet fw banned }]'),
  );
  const others = Array.from({ length: 20_000 }, (_, at) => `10.8.${at >> 8}.${at & 255}`);
  await firewall.namespace.exec('nft', [
    '-f',
    firewall.write('bans.nft', `add element inet fw banned { ${others} }`),
  ]);
  await firewall.nft('add element inet fw banned { 10.0.1.0 }');
  const verified = () => firewall.raftwall('verify').then(() => true, String);
  await expect.poll(verified, { ...patience, interval: 500 }).toBe(true);
  await firewall.stopDaemon('SIGTERM');
  await firewall.boot();
  await firewall.startDaemon();
  const passed = await firewall.path.probeDuring(async () => {
    await firewall.namespace.ip(['link add vlan20 type bridge']);
    await expect.poll(() => firewall.path.probe(), patience).not.toEqual([]);
  });
  expect(passed.join()).not.toContain('10.0.1.0');
});

/** An nft that runs this line of shell first. */
function interpose(firewall, line) {
  const real = spawnSync('sh', ['-c', 'PATH=$PATH:/usr/sbin command -v nft'], {
    encoding: 'utf8',
  }).stdout.trim();
  const file = firewall.write(
    'bin/nft',
    `#!/bin/sh\nreal=${real}\n${line}\nexec $real "$@"\n`,
    0o755,
  );
  return () => rmSync(file);
}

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

it('R13: nothing is loaded if a set cannot be listed, or if the file has a host name', async () => {
  const set = (element) => `set banned { type ipv4_addr; elements = { ${element} }; }`;
  const firewall = await firewallWith(site(set('10.9.0.1')));
  await firewall.nft('add element inet fw banned { 10.0.1.0 }');
  const before = await listing(firewall);
  await expect(firewall.apply(site(set('mail.example.test')), '--yes')).rejects.toThrow(
    /site.nft:3: a host name cannot be resolved at a boot/,
  );
  interpose(firewall, 'case "$*" in *"list set"*) exit 1 ;; esac');
  await expect(firewall.apply(site(set('10.9.0.2')), '--yes')).rejects.toThrow('cannot be listed');
  expect(await listing(firewall)).toEqual(before);
});

it('bans keep their time in a set with another timeout or without its counter', async () => {
  const set = (options) => `set banned { type ipv4_addr; flags timeout; ${options} }`;
  const firewall = await firewallWith(site(set('timeout 1h; counter;')));
  await firewall.nft('add element inet fw banned { 10.0.1.0 comment "x" }');
  await firewall.apply(site(set('timeout 2h;')), ...unconfirmed);
  await firewall.nft('add element inet fw banned { 10.0.2.0 }');
  await firewall.raftwall('rules', 'cancel');
  await firewall.apply(site(set('timeout 1m;')), '--yes');
  const banned = await firewall.nft('list set inet fw banned');
  expect(banned).toMatch(/10\.0\.1\.0 timeout 1h expires 5\dm\w+ comment "x"/);
  expect(banned).toMatch(/10\.0\.2\.0 timeout 2h expires 1h5\dm/);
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

it('R16: a rule by hand is a warning, also after a restart, and the same file removes it', async () => {
  const text = site('', 'udp dport 1001 drop');
  const firewall = await firewallWith(text);
  await firewall.nft('insert rule inet fw forward udp dport 1001 accept');
  const line = '+ inet fw forward: udp dport 1001 accept';
  const warning = [
    { code: 'rules-drift', severity: 'warning', message: expect.stringContaining(line) },
  ];
  await expect
    .poll(() => firewall.problems(), { ...patience, interval: 500 })
    .toMatchObject(warning);
  await firewall.stopDaemon('SIGTERM');
  await firewall.startDaemon();
  await expect
    .poll(() => firewall.problems(), { ...patience, interval: 500 })
    .toMatchObject(warning);
  expect(await firewall.diff(text)).toContain(line);
  expect((await firewall.path.probe()).join()).toContain('1001');
  await firewall.apply(text, '--yes');
  expect((await firewall.path.probe()).join()).not.toContain('1001');
  await expect.poll(() => firewall.problems(), { ...patience, interval: 500 }).toEqual([]);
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
