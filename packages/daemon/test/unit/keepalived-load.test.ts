import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { KeepalivedLoad } from '../../src/setup/keepalived-load.ts';
import { KeepalivedWatch } from '../../src/vrrp/keepalived-watch.ts';

const conf = (version: number) => `vrrp_instance A {
  version ${version}
  interface eth0
  virtual_router_id 51
  virtual_ipaddress {
    10.1.0.1/24
  }
}
`;
const withVip = (text: string) => text.replace('10.1.0.1/24', '$&\n    10.1.0.2/24');

function site(text: string) {
  const directory = mkdtempSync(join(tmpdir(), 'raftwall-load-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const configFile = join(directory, 'keepalived.conf');
  const process = { isRunning: () => true, configFile, configId: undefined, loadId: 'first' };
  const write = (content: string) => writeFileSync(configFile, content);
  const start = () => new KeepalivedWatch([], process, new KeepalivedLoad(join(directory, 'fifo')));
  write(text);
  const watch = start();
  watch.poll(0);
  return { directory, process, write, start, watch };
}

function editAt(watch: KeepalivedWatch, ...timesMs: readonly number[]) {
  for (const nowMs of timesMs) watch.poll(nowMs);
  return watch.unloadedEdit;
}

const harmless = { changesVips: true, isHarmless: true };
const moving = { changesVips: true, isHarmless: false };
const excluded = 'virtual_ipaddress_excluded {\n    10.1.0.2/24\n  }\n  $&';

it.each([
  ['a comment and spaces', 3, (it) => `# note\n${it.replaceAll('  ', '\t')}`, null],
  ['a new VIP', 3, withVip, harmless],
  ['another prefix length', 3, (it) => it.replace('/24', '/8'), harmless],
  ['a new VIP in version 2', 2, withVip, moving],
  ['an excluded VIP in version 2', 2, (it) => it.replace('interface', excluded), harmless],
  ['a VIP on another interface', 3, (it) => withVip(it).replace('2/24', '$& dev eth9'), moving],
  ['a new VIP and router id', 3, (it) => withVip(it).replace('51', '152'), moving],
  ['a router id', 3, (it) => it.replace('51', '152'), { changesVips: false, isHarmless: false }],
])('U6 an edit without a reload: %s', (_, version, edit, expected) => {
  const { write, watch } = site(conf(version));
  write(edit(conf(version)));
  expect(editAt(watch, 20_000, 24_900)).toBeNull();
  expect(editAt(watch, 25_000)).toEqual(expected);
  expect(editAt(watch, 40_000)).toEqual(expected);
});

it('U6 it outlasts a restart of raftwalld, and ends with a reload', () => {
  const { write, start, process } = site(conf(3));
  write(withVip(conf(3)));
  const watch = start();
  expect(editAt(watch, 0, 5_000)).toEqual(harmless);
  process.loadId = 'second';
  expect(editAt(watch, 5_500)).toBeNull();
  expect(editAt(watch, 60_000)).toBeNull();
});

it.each(['', '{"loadId', 'null', '7'])('U6 the damaged record %j raises no alarm', (text) => {
  const { directory, start } = site(conf(3));
  writeFileSync(join(directory, 'loaded.json'), text);
  expect(editAt(start(), 0, 6_000)).toBeNull();
});
