import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { sharedCluster } from '../support/with-cluster.ts';
import {
  apply,
  diff,
  expectHealthy,
  expectRules,
  managed,
  marksOf,
  nft,
  rules,
  ruleset,
  writeInclude,
} from './managed-site.ts';

const step = sharedCluster({ firewalls: 2, witness: true, ...managed }, async (cluster) => {
  await cluster.start();
  await expectHealthy(cluster.firewalls);
  await apply(cluster.firewalls[0], ruleset('v1'), '--yes');
});

const json = async ({ raftwall }, ...words) =>
  JSON.parse(await raftwall.command([...words, '--json']));
const openPorts = async (firewall) =>
  (await nft(firewall, 'list chain inet fw forward')).match(/(?<=tcp dport )\d+/g) ?? [];

step('R17: every member shows an unconfirmed change, without an alarm', async (cluster) => {
  const [fw1, fw2] = cluster.firewalls;
  const members = [fw1, fw2, cluster.witness];
  await apply(fw2, ruleset('v2'), '--confirm-within', '2m', '--message', 'ticket\n42');
  for (const member of members) {
    const { unconfirmedRules, health } = await json(member, 'status');
    expect(unconfirmedRules).toMatchObject({
      by: 'local administrator on fw2',
      message: 'ticket 42',
    });
    expect(unconfirmedRules.secondsLeft).toBeGreaterThan(90);
    expect(health.problems).toEqual([]);
    expect(await member.raftwall.command(['status'])).toMatch(
      /unconfirmed change by local administrator on fw2 .* undone in \d+ s/,
    );
  }
  await rules(fw1, 'confirm');
  for (const { raftwall } of members) expect((await raftwall.status()).unconfirmedRules).toBeNull();
  expect((await json(fw1, 'rules', 'history')).at(-1)).toMatchObject({
    revision: 2,
    by: 'local administrator on fw2',
    message: 'ticket 42',
  });
});

step('R11: a cancel only cancels', async ({ firewalls }) => {
  const [fw1] = firewalls;
  expect(await apply(fw1, ruleset('v3'), '--confirm-within', '4s')).toContain('rules cancel');
  await expectRules(firewalls, 'v2');
  await expect(rules(fw1, 'cancel')).rejects.toThrow('no firewall runs unconfirmed rules');
  await expect(fw1.raftwall.command(['config', 'rollback'])).rejects.toThrow('rules rollback');
  expect(await marksOf(firewalls)).toEqual(['v2', 'v2']);
});

step(
  'R11: settings and rules roll back apart, and a rollback has a timer',
  async ({ firewalls }) => {
    const [fw1] = firewalls;
    const config = (...words) => fw1.raftwall.command(['config', ...words]);
    const file = join(fw1.directory, 'sets.yaml');
    writeFileSync(file, 'sets: [{ nft: inet fw banned }]');
    await config('apply', file);
    await apply(fw1, ruleset('v4'), '--yes');
    await config('rollback');
    expect((await json(fw1, 'status')).settings.sections).toEqual([]);
    await config('rollback', '3');
    expect(await marksOf(firewalls)).toEqual(['v4', 'v4']);

    expect(await rules(fw1, 'rollback')).toContain('Without a confirmation');
    expect(await marksOf(firewalls)).toEqual(['v2', 'v2']);
    await expect(config('rollback')).rejects.toThrow('use raftwall rules cancel');
    await rules(fw1, 'confirm');
    expect((await json(fw1, 'status')).settings.sections).toEqual(['sets']);
    const numbersOf = async (subject) =>
      (await json(fw1, subject, 'history')).map((it) => it.revision);
    expect([await numbersOf('rules'), await numbersOf('config')]).toEqual([
      [1, 2, 4, 7],
      [3, 5, 6],
    ]);
    await expect(config('diff', join(fw1.directory, 'site.nft'))).rejects.toThrow('rules diff');
  },
);

step('R13: of a cancel and a confirmation at once, one succeeds', async ({ firewalls }) => {
  for (let round = 0; round < 6; round += 1) {
    const [before] = await marksOf(firewalls);
    await apply(firewalls[0], ruleset(`race${round}`), '--confirm-within', '1m');
    const results = await Promise.allSettled([
      rules(firewalls[round % 2], 'confirm'),
      rules(firewalls[1 - (round % 2)], 'cancel'),
    ]);
    const [isConfirmed, isCancelled] = results.map(({ status }) => status === 'fulfilled');
    expect(isCancelled).toBe(!isConfirmed);
    await expectRules(firewalls, isConfirmed ? `race${round}` : before);
  }
});

step('R12, R21: a file at any path is part of the revision', async ({ firewalls: [fw1, fw2] }) => {
  const directory = join(fw1.directory, 'nftables.d');
  const text = ruleset('paths', { first: `include "${directory}/*.nft"` });
  mkdirSync(directory);
  writeFileSync(join(directory, 'web.nft'), 'tcp dport 80 accept\n');
  await apply(fw1, text, '--yes');
  writeFileSync(join(directory, 'mail.nft'), '\ntcp dport 25 acept\n');
  await expect(diff(fw1, text)).rejects.toThrow(/nftables.d\/mail.nft:2: syntax error/);
  writeFileSync(join(directory, 'mail.nft'), 'tcp dport 25 accept\n');
  expect(await diff(fw1, text)).toContain('+ tcp dport 25 accept');
  await apply(fw1, text, '--yes');
  expect(await openPorts(fw2)).toEqual(['25', '80']);
  await rules(fw2, 'rollback', '--yes');
  expect(await openPorts(fw2)).toEqual(['80']);
  expect(await diff(fw2, await rules(fw2))).toContain('No change');
});

step(
  'R12: a rollback undoes a change of rules.d, or reports that it cannot',
  async ({ firewalls }) => {
    const [fw1, fw2] = firewalls;
    const text = ruleset('local', { first: 'include "ports.nft"; include "own.nft"' });
    for (const it of firewalls) {
      writeInclude(it, 'ports.nft', 'tcp dport 80 accept');
      writeInclude(it, 'own.nft', `# ${it.id}`);
    }
    await apply(fw1, text, '--yes');
    for (const it of firewalls) writeInclude(it, 'ports.nft', 'tcp dport 81 accept');
    expect(await diff(fw1, text)).toMatch(
      /rules.d\/ports.nft on fw1, fw2:\n- .* 80 accept\n\+ .* 81/,
    );
    await apply(fw1, text, '--yes');
    await rules(fw1, 'rollback', '--yes');
    expect(await Promise.all(firewalls.map(openPorts))).toEqual([['80'], ['80']]);

    writeInclude(fw2, 'own.nft', 'tcp dport 82 accept');
    expect(await diff(fw1, text)).toMatch(/rules.d\/own.nft on fw2:\n- # fw2\n\+ .* 82/);
    await apply(fw1, text, '--yes');
    await expect(rules(fw1, 'rollback', '--yes')).rejects.toMatchObject({
      exitCode: 1,
      stdout: expect.stringMatching(/fw2: the rollback does not undo .*own.nft/),
    });
    expect(await openPorts(fw2)).toEqual(['80', '82']);
  },
);

step('R10, R20: includes that nft must not get are refused', async ({ firewalls: [fw1] }) => {
  await expect(diff(fw1, 'include "x*"\n'.repeat(100_000))).rejects.toThrow(
    '1024 include statements',
  );
  const text = 'table inet t { counter c { packets 0 bytes 0xfinclude "/other/file"\n}\n}';
  await expect(diff(fw1, text)).rejects.toThrow('include needs a space before it');
});
