import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { readKeepalivedSource, redactedText } from '@raftwall/keepalived/conf';
import { expect, it } from 'vitest';
import { withoutQuotedSecrets } from '../../src/commands/bugreport.ts';
import { diffOf } from '../../src/setup/file-changes.ts';
import { withoutRaftwall } from '../../src/setup/keepalived-removal.ts';
import { directoryWith } from '../support/keepalived-files.ts';
import { plannedFirewalls } from '../support/planned-cluster.ts';

const instance = (lines: string): string =>
  `vrrp_instance VI {\n${lines}\n interface eth0\n virtual_router_id 5\n priority 100\n virtual_ipaddress {\n 198.18.0.1/24\n }\n}\n`;
const later = 'later one {\n priority 7\n inner { state MASTER }\n}';

it.each([
  instance('auth_hmac {\n key 1 hex:00ff\n active_key 1\n}'),
  instance(later),
  instance('later\n{ }'),
  instance('use_vmac { later 1 }'),
  instance('').replace('198.18', `${later}\n$&`),
  instance(`authentication {\n${later}\n}`),
  `later { vrrp_instance X { } }\n${instance('')}`,
  `global_defs {\n${later}\n}\n${instance('')}`,
  `vrrp_sync_group G {\n${later}\n group { VI }\n}\n${instance('')}`,
])('an unknown block is skipped, and outlasts the setup and its removal (%#)', async (text) => {
  const [firewall] = await plannedFirewalls(directoryWith(), 1);
  firewall.text = text;
  await firewall.setUp();
  const file = firewall.machine.keepalivedFile;
  const source = readKeepalivedSource(file, 'fw1');
  expect(source.conf.instances).toMatchObject([{ addresses: [{ address: '198.18.0.1' }] }]);
  writeFileSync(`${file}.before-raftwall`, text);
  expect(withoutRaftwall(source, firewall.config.vrrp).get(file)?.toString().trim()).toBe(
    text.trim(),
  );
});

it.each([
  ...[
    'authentication { auth_type PASS; auth_pass XYZZY; }',
    'authentication { auth_type AH auth_pass "a XYZZY" }',
    'authentication auth_pass XYZZY {\n}',
    'state BACKUP auth_pass XYZZY',
    'track_script { a auth_pass XYZZY }',
    'auth_pass=XYZZY',
    'auth_pass\nXYZZY',
    'auth_hmac { mode enforce; key 1 XYZZY }',
    'auth_hmac {\nkey 1\nXYZZY\n}',
    'later {\nvalue XYZZY\nXYZZY "\n}',
    'notify_master "/bin/page XYZZY"',
    'notify "A=XYZZY page"',
    'priority 5 notify /bin/page XYZZY',
    '# it was XYZZY\npriority 5 ! XYZZY',
  ].map(instance),
  ...[
    'auth_pass"XYZZY"',
    'auth_pass "a XYZZY',
    "auth_pass 'a XYZZY'",
    'auth_pass a#XYZZY',
    'auth_pass a{XYZZY}XYZZY',
    'auth_pass \\\nXYZZY',
    'AUTH_PASS\u00a0XYZZY\r',
    'auth_psas XYZZY',
    'auth_type AH XYZZY',
    '@fw2 auth_pass XYZZY',
    '$A=XYZZY\nauth_pass $A',
    '$A = XYZZY',
    '$A=\\\nXYZZY\nauth_pass $A',
    '$A=auth_pass\n$A XYZZY',
    '~LST(A, XYZZY) auth_pass $A',
    '~LST(A, XYZZY',
    'include more',
  ].map((it) => instance(`authentication {\n${it}\n}`)),
  'SSL {\npassword a{XYZZY}\n}',
  'SSL { ca /a password XYZZY }',
  'virtual_server 192.0.2.1 80 {\nurl { status_code 200 path /?XYZZY }\n}',
])('no bug report, remark or diff has a secret (%#)', (main) => {
  const path = join(directoryWith({ main, more: 'auth_pass XYZZY\nXYZZY' }), 'main');
  const { top, conf } = readKeepalivedSource(path, 'fw1');
  const diff = diffOf({ path, before: readFileSync(path), after: Buffer.from('') });
  expect(redactedText(top) + JSON.stringify(conf.remarks) + diff).not.toContain('XYZZY');
});

it('a bug report hides the passwords that release 0.3.0 has logged', () => {
  expect(withoutQuotedSecrets('keepalived.conf', 'auth_type PASS; auth_pass a\\\n}')).toBe(
    'auth_type PASS; auth_pass (hidden)\n}',
  );
  const status = JSON.stringify(['unmatched quote in key "a', 1]);
  expect(JSON.parse(withoutQuotedSecrets('status.json', status))).toEqual([
    'unmatched quote in (hidden)',
    1,
  ]);
});
