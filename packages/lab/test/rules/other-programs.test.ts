import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { LoneFirewall, patience } from './lone-firewall.ts';

const site = (port, more = '') => `flush ruleset
table inet fw {
  chain forward { type filter hook forward priority filter; udp dport ${port} drop; }
}
${more}`;
const ownNat =
  'table ip nat { chain mine { type nat hook postrouting priority 99; oifname "x" masquerade; }; }';

const likeDocker = `iptables -t nat -N DOCKER
iptables -t nat -A PREROUTING -m addrtype --dst-type LOCAL -j DOCKER
iptables -t nat -A POSTROUTING -s 172.17.0.0/16 ! -o docker0 -j MASQUERADE
iptables -t nat -A DOCKER ! -i docker0 -p tcp --dport 8080 -j DNAT --to-destination 172.17.0.2:80
iptables -N DOCKER-USER
iptables -A FORWARD -j DOCKER-USER
iptables -A FORWARD -o docker0 -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT`;

/** The handles show whether a rule is still the same one. */
async function rulesOf(firewall, ...tables) {
  const listings = tables.map((it) =>
    firewall.namespace.exec('nft', ['--handle', '--stateless', `list table ${it}`]),
  );
  return [...(await Promise.all(listings)), await firewall.sh('iptables-save | grep -e ^-A')];
}

async function startFail2ban(firewall) {
  const { root } = firewall;
  await firewall.sh(`cp -r /etc/fail2ban ${root}/fail2ban; rm -f ${root}/fail2ban/jail.d/*`);
  const state = { socket: 'f2b.sock', pidfile: 'f2b.pid', logtarget: 'f2b.log' };
  const paths = Object.entries(state).map(([key, name]) => `${key} = ${root}/${name}`);
  firewall.write('fail2ban/fail2ban.local', `[DEFAULT]\ndbfile = None\n${paths.join('\n')}\n`);
  firewall.write(
    'fail2ban/jail.local',
    `[sshd]\nenabled = true\nbackend = polling\nlogpath = ${firewall.write('auth.log', '')}
action = nftables[type=allports, protocol=udp, chain_hook=forward, blocktype=drop]\n`,
  );
  firewall.namespace.spawn('fail2ban-server', ['-f', '-c', `${root}/fail2ban`, 'start'], {
    stdio: 'ignore',
  });
  await expect.poll(() => existsSync(join(root, 'f2b.sock')), patience).toBe(true);
  const client = (words) => firewall.sh(`fail2ban-client -c ${root}/fail2ban ${words}`);
  await expect.poll(() => client('set sshd banip 10.0.1.0').catch(String), patience).toMatch(/^1/);
  await expect
    .poll(async () => (await firewall.path.probe()).join(), patience)
    .not.toContain('10.0.1.0');
  return client;
}

it('R5, R7: 20 changes and 20 undos leave the rules of fail2ban and of iptables as they were', async () => {
  const firewall = await LoneFirewall.start(site(1));
  const fail2ban = await startFail2ban(firewall);
  await firewall.sh(likeDocker);
  const others = () => rulesOf(firewall, 'inet f2b-table', 'ip nat', 'ip filter');
  const before = await others();
  expect(await firewall.diff(site(2))).toMatch(/stay in force: inet f2b-table, ip nat, ip filter/);
  const passed = await firewall.path.probeDuring(async () => {
    for (let change = 2; change <= 21; change += 1) {
      await firewall.apply(site(change), '--yes');
      expect(await others()).toEqual(before);
      await firewall.apply(site(100 + change), '--confirm-within', '1h');
      await firewall.raftwall('rules', 'cancel');
      expect(await others()).toEqual(before);
    }
  });
  expect(passed.join()).toMatch(/^(?!.*10\.0\.1\.0).*10\.0\.2\.0/);
  await fail2ban('set sshd unbanip 10.0.1.0');
  await expect
    .poll(async () => (await firewall.path.probe()).join(), patience)
    .toContain('10.0.1.0');
});

it('R7: a file that would replace a table of iptables is refused, with its chains', async () => {
  const firewall = await LoneFirewall.start(site(1));
  await firewall.sh(likeDocker);
  const before = await rulesOf(firewall, 'ip nat');
  await expect(firewall.apply(site(2, ownNat), '--yes')).rejects.toThrow(
    /the table ip nat has chains of another program.*: DOCKER, PREROUTING, POSTROUTING/,
  );
  await expect(firewall.apply(site(2, 'delete table ip nat'), '--yes')).rejects.toThrow(
    'has rules of iptables',
  );
  expect(await rulesOf(firewall, 'ip nat')).toEqual(before);
});

it('R7: so is one that would replace a built-in chain with plain rules of iptables', async () => {
  const firewall = await LoneFirewall.start(site(1));
  await firewall.sh('iptables -A FORWARD -i wg0 -j DROP');
  const translated = 'table ip filter { chain FORWARD { type filter hook forward priority 0; }; }';
  await expect(firewall.diff(site(2, translated))).rejects.toThrow(/another program.*: FORWARD/);
});

it.for(['confirm', 'cancel'])(
  'R7: chains that a program adds to a table of the file outlast `%s`, and its removal from the file',
  async (decision) => {
    const firewall = await LoneFirewall.start(site(1));
    await firewall.apply(site(2, ownNat), '--confirm-within', '1h');
    await firewall.sh(likeDocker);
    const before = await rulesOf(firewall);
    await firewall.raftwall('rules', decision);
    const hasOwn = async () => (await firewall.nft('list table ip nat')).includes('chain mine');
    await firewall.apply(site(3), '--force', '--confirm-within', '1h');
    expect(await hasOwn()).toBe(false);
    await firewall.raftwall('rules', 'cancel');
    expect(await hasOwn()).toBe(decision === 'confirm');
    await firewall.apply(site(3), '--force', '--yes');
    expect(await hasOwn()).toBe(false);
    expect(await rulesOf(firewall)).toEqual(before);
  },
);

it('`flush ruleset` removes the tables of the boot file, and `delete table` any other', async () => {
  const included = mkdtempSync(join(tmpdir(), 'raftwall-included-'));
  onTestFinished(() => rmSync(included, { recursive: true }));
  writeFileSync(join(included, 'a.nft'), 'table ip old { chain c { }; }\n');
  const firewall = await LoneFirewall.start(site(1, `include "${included}/*.nft"\n`));
  const tables = async () => (await firewall.nft('list tables')).match(/old|other/g) ?? [];
  await firewall.nft(
    'table ip other { set s { type ipv4_addr; elements = { 10.7.0.1 }; }; chain c { }; }',
  );
  await expect(firewall.apply(site(2).replace('flush ruleset', ''), '--yes')).rejects.toThrow(
    'it boots with tables that the file lacks: ip old',
  );
  expect(await tables()).toEqual(['old', 'other']);
  await firewall.apply(site(3), '--yes');
  expect(await tables()).toEqual(['other']);
  await firewall.apply(site(3, 'delete table ip other'), '--confirm-within', '1h');
  expect(await tables()).toEqual([]);
  await firewall.raftwall('rules', 'cancel');
  expect(await firewall.nft('list set ip other s')).toContain('10.7.0.1');
});
