import { withoutSecrets } from '@raftwall/admin-api';
import { redactedText } from '@raftwall/keepalived/conf';
import { SetTable } from '@raftwall/replicator/sets';
import { expect, it } from 'vitest';
import { parseConfig } from '../../src/config/config-file.ts';
import { withSections } from '../../src/config/settings.ts';
import { parseSettingsFile } from '../../src/config/settings-file.ts';
import { writtenConfig } from '../../src/config/written-config.ts';
import { SetHealth } from '../../src/health/sets/set-health.ts';
import { ClusterClock } from '../../src/sets/cluster-clock.ts';

const FILE = `cluster: { name: edge, members: [{ id: fw1, address: 10.77.0.1 }], virtualAddresses: [10.1.0.1, 10.2.0.1] }
node: { id: fw1 }
peers: { insecure: true }
replication: { asymmetric: true }
vrrp:
  groups:
    - { name: a, instance: { group: A }, trackFile: /run/a, select: { prefixes: [10.1.0.0/16] } }
    - { name: b, instance: { group: B }, trackFile: /run/b, select: { prefixes: [10.2.0.0/16] } }
`;
const { config } = parseConfig(FILE);
const read = (text) => parseSettingsFile(text, config);

it('settings as people type them give the result of a clean file', () => {
  const clean = read(
    'replication: { default: sync }\ncapture: { filter: { protocols: [tcp, udp] } }\nsets: [{ nft: inet fw paid }]',
  );
  const typed =
    '\ufeff---\r\nSets:\r\n\u00a0\u00a0- NFT: " set INET  fw @paid " # portal\r\nCapture:\r\n  Filter: { protocols: "TCP, 17" }\r\nReplication: { Default: Sync }';
  expect(read(typed)).toEqual(clean);
  expect(Object.keys(clean.sections)).toEqual(['capture.filter', 'replication', 'sets']);
  expect(withSections(config, clean.sections).config.replication).toMatchObject({
    default: 'sync',
    asymmetric: true,
  });
});

it.each([
  ['# nothing', /is empty, without cluster settings/],
  ['sets: []\nreplicaton: { default: sync }', /did you mean replication.*line 2/],
  ['capture:\n  admit: all', /capture.admit: is not a cluster setting.*line 2/],
  ['replication: { asymmetric: false }', /replication.asymmetric: is not a cluster setting/],
  ['sets: []\nstering:', /stering: is not a cluster setting.*line 2/],
  ['sets: []\ncapture.admit: all', /capture.admit: is not a cluster setting/],
  ['replication: sync', /replication: is "sync"/],
  ['sets:\n  - nft: inet fw x; flush ruleset', /sets\[0\].nft.*line 2/],
  ['sets: [{ ipset: a }, { ipset: a }]', /listed twice/],
  ['sets: [{ nft: inet raftwall alive }]', /belongs to raftwalld/],
])('%j is refused', (text, error) => expect(() => read(text)).toThrow(error));

it('a whole file sets all sections, and its other changes are named', () => {
  expect(read(`${FILE}log: { level: debug }`)).toMatchObject({
    sections: { steering: null, sets: null },
    ignoredKeys: ['log.level'],
  });
});

it('a section may be named as in the manual', () => {
  const dotted =
    'capture.filter: { protocols: [tcp] }\ncluster.virtualAddresses: [10.1.0.1, 10.2.0.9]';
  const clean =
    'capture: { filter: { protocols: [tcp] } }\ncluster: { virtualAddresses: [10.1.0.1, 10.2.0.9] }';
  expect(read(`sets: []\n${dotted}`)).toEqual(read(`sets: []\n${clean}`));
  expect(read('capture.filter:')).toEqual(read('capture: { filter: }'));
});

it('the output of `raftwall config` has no secrets, and can be applied', () => {
  const running = parseConfig(`cluster: { name: edge, members: [{ id: fw1, address: 10.77.0.1 }] }
node: { id: fw1 }
peers: { tls: { ca: /ca.pem, cert: /node.pem, key: /node.key } }
failover: { hook: [/bin/move, hunter2] }`).config;
  const printed = JSON.stringify(withoutSecrets(writtenConfig(running)));
  expect(printed).not.toMatch(/hunter2|node\.key/);
  expect(parseSettingsFile(printed, running).ignoredKeys).toEqual([]);
});

it('elements of an earlier type of a set are a problem until they expire', () => {
  const [table, health] = [new SetTable(), new SetHealth()];
  table.writers.set('fw1', { declared: ['ipset s\nhash:net'] });
  table.sets.set('ipset s\nhash:ip', { rows: new Map([['a', { expiresMs: 10 }]]) });
  const errorAt = (nowMs) => {
    const reports = [{ name: 'ipset s', type: 'hash:net', fault: null }];
    health.update(reports, { node: 'fw1', active: 'fw1', table, nowMs });
    return health.errors.get('ipset s');
  };
  expect([errorAt(5), health.lack(false), errorAt(15)]).toEqual([
    'lacks the elements that it had with the type "hash:ip"',
    null,
    undefined,
  ]);
});

it('a new VIP goes to the group whose prefixes have it', () => {
  const { sections } = read('cluster: { virtualAddresses: [10.1.0.1, 10.2.0.2/16] }');
  expect(
    withSections(config, sections).config.vrrp.groups.map((it) => it.virtualAddresses),
  ).toEqual([['10.1.0.1'], ['10.2.0.2']]);
});

it("the sets' clock follows a running member, and the wall clock only if there is none", async () => {
  const secondsWith = async (answer) => {
    const clock = new ClusterClock({ serve: () => {}, ask: async () => answer });
    await clock.synchronize(['fw2'], { atMs: 5_000, wallMs: Date.now() - 3_600_000 });
    return clock.nowMs && Math.round(clock.nowMs / 1000);
  };
  expect(await Promise.all([9_000, 'unset', null].map(secondsWith))).toEqual([9, 3605, null]);
});

it('a set of another type is named, and keeps a standby from becoming ready while it has elements', () => {
  const [table, health] = [new SetTable(), new SetHealth()];
  table.writers.set('fw1', { declared: ['ipset s\nhash:ip'] });
  table.sets.set('ipset s\nhash:ip', { rows: new Map([['a', { expiresMs: 10 }]]) });
  const lackAt = (nowMs) => {
    health.update([{ name: 'ipset s', type: 'hash:net', fault: null }], {
      node: 'fw2',
      active: 'fw1',
      table,
      nowMs,
    });
    return health.lack(false);
  };
  expect([lackAt(5), lackAt(15)]).toEqual([
    'the set ipset s has the type "hash:net", but on fw1 "hash:ip"',
    null,
  ]);
});

it('a missing set is a fact at once', () => {
  const health = new SetHealth();
  const fault = { code: 'set-missing', text: 'does not exist' };
  const facts = { node: 'fw2', active: 'fw1', table: new SetTable(), nowMs: 0 };
  health.update([{ name: 'ipset s', type: '', fault }], facts);
  expect(health.problems).toMatchObject([{ code: 'set-missing' }]);
});

it("a bug report has neither VRRP passwords nor scripts' arguments", () => {
  const line = (keyword, ...words) => ({ keyword, words, body: [] });
  const body = [
    line('auth_pass', 'hunter2'),
    line('notify_master', '/bin/page --token hunter2'),
    line('priority', '9'),
  ];
  expect(redactedText([{ ...line('vrrp_instance', 'A'), body }])).toBe(
    'vrrp_instance A {\n  auth_pass (hidden)\n  notify_master /bin/page (hidden)\n  priority 9\n}\n',
  );
});
