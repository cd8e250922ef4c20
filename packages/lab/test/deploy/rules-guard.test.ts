import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { bootFilesOf } from '../../../daemon/src/config/rules-options.ts';
import { Copies } from '../../../daemon/src/managed-rules/boot/copies.ts';
import { type Namespace, NamespaceSet } from '../../src/index.ts';
import { startSender } from '../support/outside-sender.ts';

// `systemctl` is a mock here. walk/boot-rules.test.ts boots the unit.
const GUARD = join(import.meta.dirname, '../../../../deploy/systemd/guard');
const SECOND_COPY = 'etc/raftwall/boot/rules.nft';
const DATA_COPY = 'var/lib/raftwall/rules/confirmed.nft';
const NEEDS_INTERFACE = 'table inet site { chain forward { iif "late0" accept; }; }\n';

let namespaces: NamespaceSet;
let firewall: Namespace;
let root: string;

beforeEach(async () => {
  root = mkdtempSync(join(tmpdir(), 'raftwall-guard-'));
  for (const it of ['etc/raftwall/boot', 'var/lib', 'run'])
    mkdirSync(join(root, it), { recursive: true });
  write('etc/raftwall/raftwall.yaml', 'rules: { managed: true }\n');
  write('etc/nftables.conf', `include "/${SECOND_COPY}"\n`);
  namespaces = new NamespaceSet();
  firewall = await namespaces.create('fw');
});
afterEach(() => {
  namespaces.remove();
  rmSync(root, { recursive: true });
});

const write = (path, text) => writeFileSync(join(root, path), text, { mode: 0o755 });
const read = (path) => readFileSync(join(root, path), 'utf8');
const rules = () => firewall.exec('nft', ['list ruleset']);

function confirm(text) {
  const files = bootFilesOf(
    join(root, 'etc/raftwall/raftwall.yaml'),
    join(root, 'var/lib/raftwall'),
  );
  return new Copies(files).write('1', text, ['inet site']);
}

async function guard(command = 'rules', state = 'initializing') {
  write('systemctl', `case $* in *running) echo ${state};; *is-active*) exit 3;; esac`);
  const script = `mount -t overlay overlay -o lowerdir=${root}/etc:/etc /etc
    mount --bind ${root}/var/lib /var/lib; mount --bind ${root}/run /run
    PATH=${root}:$PATH ${GUARD} ${command} >>${root}/log 2>&1`;
  await firewall.exec('unshare', ['--mount', 'sh', '-ec', script]);
}

/** @returns a sender whose packets the firewall bridges */
async function bridgeTwoHosts() {
  const hosts = [await namespaces.create('a'), await namespaces.create('b')];
  await firewall.ip(['link add br0 up type bridge']);
  for (const [at, host] of hosts.entries()) {
    await firewall.ip([`link add p${at} up master br0 type veth peer eth0 netns ${host.name}`]);
    await host.ip([`address add 10.0.0.${at + 1}/24 dev eth0`, 'link set eth0 up']);
  }
  return startSender(hosts[0], hosts[1], ['10.0.0.2']);
}

it('R2 a bridge forwards nothing until the rules load, also after a flush', async () => {
  await confirm(NEEDS_INTERFACE);
  await guard();
  await firewall.exec('nft', ['flush ruleset']);
  const sender = await bridgeTwoHosts();
  await expect.poll(() => read('log')).toMatch(/late0.*systemctl stop raftwall-rules/s);
  await sleep(1_000);
  expect(sender.reached()).toEqual([]);
  await firewall.ip(['link add late0 type bridge']);
  await expect.poll(sender.reached).toEqual(sender.addresses);
  expect(await rules()).toMatch(/^table inet site(?!.*no_rules)/s);
});

it('R1 the copy that is whole is loaded, and none if both are damaged', async () => {
  await confirm('table inet site {\n}\ntable inet second\n');
  const whole = read(DATA_COPY);
  for (const it of [SECOND_COPY, DATA_COPY]) write(it, whole.replace('table inet second\n', ''));
  await guard();
  await expect.poll(() => read('log')).toContain('No whole copy');
  expect(await rules()).toMatch(/^(?!.*site).*no_rules/s);
  write(DATA_COPY, whole);
  await firewall.ip(['link add late0 type bridge']);
  await expect.poll(rules).toMatch(/^(?!.*no_rules).*second/s);
});

it('the guard loads nothing while raftwalld holds the rules, and the block outlasts a shutdown', async () => {
  await confirm(NEEDS_INTERFACE);
  await guard();
  mkdirSync(join(root, 'run/raftwall-rules/daemon'), { recursive: true });
  write('run/raftwall-rules/daemon/hold', '');
  await sleep(300);
  await firewall.ip(['link add late0 type bridge']);
  await sleep(600);
  expect(await rules()).toMatch(/^(?!.*site).*no_rules/s);
  await guard('keep-block', 'stopping');
  write('run/raftwall-rules/daemon/done', '');
  await expect.poll(rules).toMatch(/^(?!.*owner).*no_rules/s);
});

it.each([
  ['a running system', 'rules: { managed: true }', 'running'],
  ['a key that is off', 'rules:\n  managed: Off # was true', 'starting'],
  ['a key in a comment', '# rules: { managed: true }', 'starting'],
])('%s has no block', async (_, config, state) => {
  await confirm(NEEDS_INTERFACE);
  write('etc/raftwall/raftwall.yaml', config);
  await guard('rules', state);
  expect(await rules()).toBe('');
});
