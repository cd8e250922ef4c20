import { rmSync } from 'node:fs';
import { expect } from 'vitest';
import type { Operator } from '../remedies/operator.ts';
import { sharedCluster } from '../support/with-cluster.ts';
import { described, expectGreen, sharedFile, stderrOf, up, upAll } from './as-code.ts';

const step = sharedCluster({ firewalls: 2 }, async () => undefined);
const LOCAL = 'etc/raftwall/rules.d/local.nft';
const local = 'define WAN = "eth0"\n';
let fw1: Operator;
let fw2: Operator;

async function failureWithin(limitMs: number, command: Promise<unknown>): Promise<string> {
  const startMs = performance.now();
  const failure = await stderrOf(command);
  expect.soft(performance.now() - startMs).toBeLessThan(limitMs);
  return failure;
}

step('U8 up names the included file that a firewall lacks', async (cluster) => {
  const file = sharedFile(2, { more: 'rules: { managed: true }\n' });
  [fw1, fw2] = [1, 2].map((n) => described(cluster, n, file));
  const listed = await fw1.namespace.exec('nft', ['list', 'ruleset']);
  // A file cannot replace the tables of iptables.
  const rules = listed.replaceAll('table ip ', 'table ip site_');
  // The revision would have a copy of a file that is equal on both.
  fw1.write(LOCAL, `${local}define ID = 1\n`);
  fw2.write(LOCAL, local);
  await upAll([fw1, fw2]);
  await expectGreen([fw1, fw2]);
  fw1.write('new.nft', `flush ruleset\ninclude "local.nft"\n${rules}`);
  await fw1.raftwall('rules', 'apply', fw1.path('new.nft'), '--yes');

  await fw2.type('systemctl stop keepalived', 'systemctl stop raftwalld', 'raftwall reset --yes');
  for (const name of [LOCAL, 'var', 'etc/raftwall/boot'])
    rmSync(fw2.path(name), { recursive: true });
  expect.soft(await failureWithin(40_000, up(fw2))).toMatch(/^1: .*local\.nft/s);
  expect(await fw2.isActive('keepalived')).toBe(false);

  fw2.write(LOCAL, local);
  await up(fw2);
  await expectGreen([fw1, fw2]);
});

step('U8 up fails on a machine that the cluster refuses, also with --no-start', async () => {
  await fw2.type('systemctl stop keepalived', 'systemctl stop raftwalld');
  await expect
    .poll(async () => (await fw1.client.status()).quorum, { timeout: 10_000 })
    .toBe(false);
  await expect
    .poll(() => stderrOf(fw1.raftwall('members', 'remove', 'fw2', '--force')), {
      timeout: 20_000,
      interval: 1_000,
    })
    .toBe('it succeeded');
  const cause = /^1: .*fw1 refuses fw2/s;
  expect(await failureWithin(10_000, up(fw2, '--no-start'))).toMatch(cause);
  expect(await failureWithin(20_000, up(fw2))).toMatch(cause);
  expect(await fw2.isActive('keepalived')).toBe(false);
});
