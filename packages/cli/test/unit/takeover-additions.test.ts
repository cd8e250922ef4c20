import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { readKeepalivedConf } from '@raftwall/keepalived/conf';
import { expect, it } from 'vitest';
import { directoryWith } from '../support/keepalived-files.ts';

const follow = readFileSync(
  join(import.meta.dirname, '../../../../deploy/keepalived/follow.conf'),
  'utf8',
);
const additionsOf = (main: string) =>
  readKeepalivedConf(join(directoryWith({ main }), 'main')).additions;

it("raftwall's own file adds nothing", () => {
  expect(additionsOf(follow)).toEqual({
    routes: [],
    hasRules: false,
    hasBackupScript: false,
    hasMasterScript: false,
    isWhole: true,
  });
});

it.each([
  '$NET via 192.0.2.1',
  'to unreachable 10.6.0.0/24',
  '10.0.0.0/33 dev eth0',
  '10.0.0.1/24 dev eth0',
])('virtual_routes with %s are not whole', (route) => {
  const text = follow.replace('G1_eth0 {', `$&\nvirtual_routes { ${route} }`);
  expect(additionsOf(text)).toEqual({
    routes: [],
    hasRules: false,
    hasBackupScript: false,
    hasMasterScript: false,
    isWhole: false,
  });
});

it.each([
  ['G1', 'notify /etc/dial', true],
  ['G1_eth0', 'notify_backup "/sbin/ifdown ppp0" root', true],
  ['global_defs', 'vrrp_notify_fifo_script /etc/reader', true],
  ['G1_eth0', 'notify_master /etc/mail', false],
])('%s with %s runs a script for the state BACKUP: %s', (block, line, hasBackupScript) => {
  const text = follow.replace(`${block} {`, `$&\n${line}`);
  expect(additionsOf(text)).toMatchObject({ hasBackupScript });
});

it.each([
  ['G1', 'notify /etc/dial', true],
  ['G1_eth0', 'notify_master "/sbin/ifup ppp0" root', true],
  ['G1_eth0', 'notify_backup /etc/mail', false],
])('%s with %s runs a script for the state MASTER: %s', (block, line, hasMasterScript) => {
  const text = follow.replace(`${block} {`, `$&\n${line}`);
  expect(additionsOf(text)).toMatchObject({ hasMasterScript });
});
