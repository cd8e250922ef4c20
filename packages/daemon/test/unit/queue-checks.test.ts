import { mkdtempSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { thisHost } from '../../src/health/host/host.ts';
import { queueChecks, queueRules } from '../../src/health/ruleset/queue-checks.ts';

const file = join(mkdtempSync(join(tmpdir(), 'raftwall-queue-')), 'suricata.yaml');
afterAll(() => rmSync(dirname(file), { recursive: true }));

it.each([
  ['fw', 'forward', 'queue flags bypass,fanout to 2-3', ['2-3']],
  ['fw', 'prerouting', 'tcp dport 80 queue num 1 bypass', ['1']],
  ['fw', 'forward', 'queue to numgen inc mod 2', ['unknown']],
  ['fw', 'forward', 'log prefix "a queue to 1" group 1 queue-threshold 5', []],
  ['fw', 'input', 'queue to 0', []],
  ['raftwall', 'forward', 'queue to 7650', []],
])('the foreign queues of table %s, hook %s, `%s`', async (table, hook, rule, queues) => {
  const nft = `table inet ${table} {\n\tchain c {\n\t\ttype filter hook ${hook} priority 0;\n\t\t${rule}\n\t}\n}\n`;
  expect([...(await queueRules({ nft, saved: {} })).keys()]).toEqual(queues);
});

async function check(options: string, ignore: readonly string[] = []): Promise<string> {
  const iptables = '*filter\n:ips -\n-A FORWARD -j ips\n-A ips -j NFQUEUE --queue-balance 0:1\n';
  const host = {
    ...thisHost,
    processes: async () => [`${process.pid} suricata -c ${file} ${options}`],
  };
  const [finding] = await queueChecks(
    await queueRules({ nft: '', saved: { iptables } }),
    host,
    ignore,
  );
  return `${finding?.severity}: ${finding?.found}`;
}

const on = 'stream:\n  memcap: 64mb\n\n# a remark\n  midstream: true # on\nhost:\n  a: 1\n';

it.each([
  [on, '-q 0 -q 1', /^ok/],
  [`\uFEFF${on.replaceAll('\n', '\r\n')}`, '-q 0:1', /^ok/],
  ['stream: { midstream: "yes" }', '-q 0:1', /^ok/],
  ['stream:\n  midstream-policy: ignore', '-q 0:1', /^ok/],
  ['', '-q 0:1 --set stream.midstream=true', /^ok/],
  [on, '-q 0:1 --set stream.midstream=false', /without stream.midstream/],
  ['stream:\n  #midstream: true\nhost:\n  midstream: true', '-q 0:1', /without stream.midstream/],
  [on, '-q 0', /not known/],
  [`${on}include: more.yaml`, '-q 0:1', /includes other files/],
  ['stream: [', '-q 0:1', /cannot be parsed/],
])('Suricata with %j and %s', async (text, options, expected) => {
  writeFileSync(file, text);
  utimesSync(file, 1, 1);
  expect(await check(options)).toMatch(expected);
});

it('a setting counts only after a restart', async () => {
  writeFileSync(file, on);
  expect(await check('-q 0:1')).toMatch(/^warning.*changed since Suricata started/);
});

it('an operator confirms another program', async () => {
  expect(await check('', ['program on queue 0-1'])).toMatch(/^skipped/);
  expect(await check('', ['program on queue 2'])).toMatch(/^warning/);
});
