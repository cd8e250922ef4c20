import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  priorityRuleOf,
  readKeepalivedConf,
  readKeepalivedSource,
} from '@raftwall/keepalived/conf';
import { describe, expect, it } from 'vitest';
import { withoutRaftwall } from '../../src/setup/keepalived-removal.ts';
import { directoryWith } from '../support/keepalived-files.ts';
import { PlannedFirewall } from '../support/planned-cluster.ts';
import { runMain } from '../support/run-main.ts';

const OFF = '# disabled by raftwall: ';

const instance = (lines: string, n = 1): string => `vrrp_instance VI_${n} {
  interface eth${n}
  priority 150
  ${lines}
  virtual_ipaddress { 198.18.${n}.1/24 }
}
`;

describe('a file that 0.2.0 to 0.4.0 have edited', () => {
  const read = (lines: string, more = {}) =>
    readKeepalivedConf(join(directoryWith({ main: instance(lines), ...more }), 'main'), 'fw1');
  const delayOf = (lines: string, more = {}) =>
    read(lines, more).instances[0]!.failbackDelay?.ms ?? 0;

  it.each([
    [`${OFF}preempt_delay 20`, 20_000],
    [`${OFF}preempt_delay\t"2.5" ! for BGP\r`, 2_500],
    [`${OFF}preempt_delay 20\n${OFF}preempt_delay 5`, 5_000],
    [`$WAIT=7\n${OFF}preempt_delay \${WAIT}`, 7_000],
    [`${OFF}@fw1 preempt_delay 8\n${OFF}@fw2 preempt_delay 9`, 8_000],
    [`$HERE=@^fw2\n${OFF}$HERE preempt_delay 8`, 8_000],
    ['include timers', 30_000],
    [`${OFF}nopreempt\npreempt\n${OFF}preempt_delay 20`, 20_000],
    [`${OFF}nopreempt\n${OFF}preempt_delay 20`, 0],
    [`strict_mode\n${OFF}preempt_delay 20`, 0],
    [`preempt_delay 5\n${OFF}preempt_delay 20`, 0],
    ['# preempt_delay 20', 0],
    [`# ${OFF}preempt_delay 20`, 0],
  ])('%j delays by %i ms', (lines, ms) => {
    expect(delayOf(lines, { timers: `${OFF}preempt_delay 30\n` })).toBe(ms);
  });

  it.each([
    ['state MASTER\npreempt_delay 20', `${OFF}preempt_delay 20`, 0],
    ['state MASTER\npreempt_delay 20', `${OFF}preempt_delay 25`, 25_000],
    ['track_interface { } nopreempt\npreempt_delay 20', `${OFF}preempt_delay 20`, 0],
    ['track_interface { } preempt_delay 20', '', 20_000],
    ['track_interface { } preempt_delay 20', `${OFF}preempt_delay 0`, 0],
    ['preempt_delay 20', '', 0],
  ])('with %j in the backup, %j delays by %i ms', (before, now, ms) => {
    expect(delayOf(now, { 'main.before-raftwall': instance(before) })).toBe(ms);
  });

  it('ignores the backup of a setup that was undone, and a damaged one', () => {
    const backup = instance('track_interface { } preempt_delay 20');
    expect(delayOf('', { 'main.before-raftwall': backup, 'main.with-raftwall': '' })).toBe(0);
    expect(delayOf(`${OFF}preempt_delay 3`, { 'main.before-raftwall': `${backup}\0` })).toBe(3_000);
  });

  it('reports an invalid number', () => {
    expect(read(`${OFF}preempt_delay 20s`).remarks).toMatchObject([
      { text: expect.stringContaining('main:4: preempt_delay 20s is not a number') },
    ]);
  });
});

describe('the setup', () => {
  async function setUp(text: string): Promise<PlannedFirewall> {
    const firewall = await PlannedFirewall.create(directoryWith(), 1);
    firewall.text = text;
    await firewall.setUp();
    return firewall;
  }

  const delayOf = ({ machine, trackFile }: PlannedFirewall) =>
    priorityRuleOf(readKeepalivedConf(machine.keepalivedFile, 'fw1'), trackFile)?.failbackDelayMs;

  it.each([
    [instance('preempt_delay 20 # for BGP'), 20_000],
    [instance('preempt_delay 5') + instance('preempt_delay 9', 2), 9_000],
    ['vrrp_instance A {preempt_delay 4\r\nvirtual_ipaddress { 198.18.1.1 } }\r\n', 4_000],
    ['vrrp_instance A { virtual_ipaddress { 198.18.1.1 } preempt_delay 4 }', 4_000],
    [instance('@fw1 preempt_delay 6\n@fw2 preempt_delay 7'), 6_000],
    [instance('state MASTER\npreempt_delay 20'), 0],
    [instance('nopreempt\npreempt_delay 20'), 0],
    [instance('preempt_delay 2000'), 0],
  ])('keeps the meaning without a backup, and leave restores the line: %#', async (text, ms) => {
    const firewall = await setUp(text);
    expect(delayOf(firewall)).toBe(ms);
    const source = readKeepalivedSource(firewall.machine.keepalivedFile, 'fw1');
    const restored = String(
      withoutRaftwall(source, firewall.config.vrrp!).get(source.file) ?? firewall.text,
    );
    const delays = (it: string) => it.match(/preempt_delay \d+|#.*/g);
    expect(delays(restored)).toEqual(delays(text));
  });

  it.each(['preempt_delay 9', `${OFF}preempt_delay 9`, 'state MASTER\npreempt_delay 9'])(
    'takes a new line after %j',
    async (former) => {
      const firewall = await setUp(instance(former));
      firewall.text = firewall.text
        .replace(/^ *preempt_delay 9/m, '')
        .replace('interface eth1', '$&\npreempt_delay 20');
      await firewall.update([firewall]);
      expect(firewall.text.match(/preempt_delay/g)).toHaveLength(1);
      expect(delayOf(firewall)).toBe(20_000);
      // From now on the line needs no command.
      for (const seconds of [5, 0]) {
        firewall.text = firewall.text.replace(/preempt_delay \d+/, `preempt_delay ${seconds}`);
        expect(delayOf(firewall)).toBe(1000 * seconds);
      }
    },
  );

  it('brings back a line that an earlier release has deleted', async () => {
    const firewall = await setUp(instance(''));
    const backup = `${firewall.machine.keepalivedFile}.before-raftwall`;
    writeFileSync(backup, instance('track_interface { } preempt_delay 20'));
    await firewall.update([firewall]);
    rmSync(backup);
    expect(delayOf(firewall)).toBe(20_000);
  });

  it('shows the line and a note', async () => {
    const root = directoryWith({ 'etc/keepalived/keepalived.conf': instance('preempt_delay 20') });
    const command = 'init --name edge --id fw1 --address 127.0.0.1 --dry-run --root';
    const { out } = await runMain('/nowhere', [...command.split(' '), root]);
    expect(out).toContain('+preempt_delay 0\n');
    expect(out).toContain('a failback waits 20 s');
  });
});
