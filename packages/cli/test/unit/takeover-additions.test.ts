import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { readKeepalivedConf, takeoverAdditionsOf } from '@raftwall/keepalived/conf';
import { expect, it } from 'vitest';
import { directoryWith } from '../support/keepalived-files.ts';

const follow = readFileSync(
  join(import.meta.dirname, '../../../../deploy/keepalived/follow.conf'),
  'utf8',
);
const additionsOf = (main: string) =>
  takeoverAdditionsOf(readKeepalivedConf(join(directoryWith({ main }), 'main')));

it("raftwall's own file adds nothing", () => {
  expect(additionsOf(follow)).toEqual({ routes: [], hasRules: false, isOpenEnded: false });
});

it.each([
  ['G1', 'notify /etc/dial', true],
  ['G1_eth0', 'notify_master "/sbin/ifup ppp0" root', true],
  ['G1_eth0', 'notify_backup /etc/alert', false],
  ['G1', '# disabled by raftwall: notify_master /etc/commit', false],
  ['G1', 'notify_master "/usr/bin/raftwall -c"', false],
  ['G1', 'notify_master "/usr/bin/raftwall -c; ifup ppp0"', true],
  ['G1', 'notify_master "/absent/primary-backup.sh primary"', true],
  ['global_defs', 'notify_fifo /run/mine', true],
  ['global_defs', 'vrrp_notify_fifo_script /etc/reader', true],
  ['global_defs', 'lvs_notify_fifo /run/mine', false],
  ['G1_eth0', 'virtual_routes { $NET via 192.0.2.1 }', true],
  ['G1_eth0', 'virtual_routes { to unreachable 10.6.0.0/24 }', true],
  ['G1_eth0', 'virtual_routes { 10.0.0.0/33 dev eth0 }', true],
  ['G1_eth0', 'virtual_routes { 10.0.0.1/24 dev eth0 }', true],
])('%s with %s is open-ended: %s', (block, line, isOpenEnded) => {
  const text = follow.replace(`${block} {`, `$&\n${line}`);
  expect(additionsOf(text)).toEqual({ routes: [], hasRules: false, isOpenEnded });
});

it("in a trial, the only FIFO is another program's", () => {
  expect(additionsOf('global_defs { vrrp_notify_fifo /run/mine }').isOpenEnded).toBe(true);
});
