import { join } from 'node:path';
import { expect, it } from 'vitest';
import { patience } from './lone-firewall.ts';
import { elementsOf, firewallWith, site, unconfirmed } from './small-site.ts';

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

it('a permanent ban outlasts a default timeout, and another spelling of the type', async () => {
  const firewall = await firewallWith(site('set s { type ipv4_addr; }'));
  await firewall.nft('add element inet fw s { 10.0.1.0 }');
  await firewall.apply(site('set s { typeof ip saddr; timeout 10m; }'), '--yes');
  expect(await elementsOf(firewall, 'set inet fw s')).toEqual(['10.0.1.0 timeout 36500d']);
  expect(await firewall.diff(site(''))).toContain('loses its run-time elements');
});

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

it('a new limit leaves the bans in a set of the same name in another table', async () => {
  const set = 'set s { type ipv4_addr; flags dynamic; }';
  const limited = (rate) =>
    `${site(set, `update @s { ip saddr limit rate over ${rate}/second } drop`)}table ip bans { ${set}; }`;
  const firewall = await firewallWith(limited(1000));
  await firewall.nft('add element ip bans s { 10.0.1.0 }');
  await firewall.apply(limited(5), '--yes');
  expect(await elementsOf(firewall, 'set ip bans s')).toEqual(['10.0.1.0']);
});
