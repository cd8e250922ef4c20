import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'vitest';
import { plan } from '../../src/index.ts';
import { parseEvents } from '../support/events.ts';
import { statusesDuring } from '../support/health-poll.ts';
import { sharedCluster } from '../support/with-cluster.ts';
import {
  apply,
  expectHealthy,
  expectRules,
  managed,
  marksOf,
  nft,
  ruleset,
  writeInclude,
} from './managed-site.ts';

const bannedHost = '192.168.0.77';
const options = {
  firewalls: 2,
  witness: true,
  replicationModes: { default: 'sync' },
  ...managed,
};

let sessions = null;
const step = sharedCluster(options, async (cluster) => {
  await cluster.firewalls[1].namespace.ip([
    'link set eth2 down',
    'link set eth2 name sync0',
    'link set sync0 up',
  ]);
  await cluster.start();
  sessions = await cluster.openSessions({ sessions: 20 });
  await expectHealthy(cluster.firewalls);
});

const json = async ({ raftwall }, ...words) =>
  JSON.parse(await raftwall.command([...words, '--json']));

async function setManaged(firewall, isManaged) {
  const file = join(firewall.directory, 'run/raftwall.yaml');
  writeFileSync(file, readFileSync(file, 'utf8').replace(/managed: \w+/, `managed: ${isManaged}`));
  firewall.raftwall.signal('SIGHUP');
  await expect.poll(async () => (await json(firewall, 'config')).rules.managed).toBe(isManaged);
}

step('a firewall without the key is named, and nothing is loaded', async ({ firewalls }) => {
  await setManaged(firewalls[1], false);
  await expect(apply(firewalls[0], ruleset('v0'), '--yes')).rejects.toThrow(
    'fw2: rules.managed is not set',
  );
  expect(await marksOf(firewalls)).toEqual(['', '']);
  await setManaged(firewalls[1], true);
});

step(
  'the first change and its undo leave the rules of iptables and of other programs',
  async (cluster) => {
    const [fw1] = cluster.firewalls;
    const saved = async () => (await fw1.namespace.exec('iptables-save', [])).match(/^-A .*/gm);
    const before = await saved();
    for (const it of cluster.firewalls)
      await nft(it, 'table inet f2b { set s { type ipv4_addr; elements = { 10.7.0.1 }; }; }');
    const printed = await apply(fw1, ruleset('v0'), '--confirm-within', '6s');
    expect(printed).toMatch(/fw1: 0 of \d+ live sessions in its sample stopped/);
    expect(await marksOf(cluster.firewalls)).toEqual(['v0', 'v0']);
    expect(await nft(fw1, 'list tables')).toMatch(/^(?=.*f2b)(?=.*filter).*inet raftwall/s);
    await expectRules(cluster.firewalls, '');
    expect((await saved()).toSorted()).toEqual(before.toSorted());
    expect(await nft(fw1, 'list set inet f2b s')).toContain('10.7.0.1');
    await expect(fw1.raftwall.command(['rules', 'confirm'])).rejects.toThrow('it was undone');
    await sessions.assertSurvival();
  },
);

step('interface names come from each firewall, and one refusal stops all', async (cluster) => {
  const [fw1, fw2] = cluster.firewalls;
  const text = `include "local.nft"\n${ruleset('v1', { first: 'iif $SYNC drop' })}`;
  writeInclude(fw1, 'local.nft', 'define SYNC = eth2');
  writeInclude(fw2, 'local.nft', 'define SYNC = eth2');
  await expect(apply(fw1, `${text}oops;;`, '--yes')).rejects.toThrow(
    /fw1, fw2: site.nft:23: syntax error/,
  );
  await expect(apply(fw1, text, '--yes')).rejects.toThrow(
    /raftwall: fw2: \S+local.nft:1: Interface does not exist/,
  );
  expect(await marksOf(cluster.firewalls)).toEqual(['', '']);
  writeInclude(fw2, 'local.nft', 'define SYNC = sync0');
  await apply(fw1, text, '--confirm-within', '1m');
  await expect(apply(fw2, ruleset('other'), '--yes')).rejects.toThrow('are not confirmed yet');
  expect(await cluster.witness.raftwall.command(['rules', 'confirm'])).toContain('revision 1');
  expect(await nft(fw2, 'list chain inet fw forward')).toContain('iif "sync0" drop');
  // The operator completes the move from iptables.
  for (const it of cluster.firewalls) await nft(it, 'delete table ip filter; delete table ip nat');
  expect(await fw2.raftwall.command(['rules'])).toBe(text);
  expect(await apply(fw2, `\ufeff${text.trimEnd().replaceAll('\n', '\r\n')}`)).toContain(
    'No change',
  );
  await expectHealthy(cluster.firewalls);
});

step('a forced change shows the stopped sessions, and can be cancelled', async ({ firewalls }) => {
  const text = ruleset('bad', { first: `tcp dport ${plan.echoPort} drop` });
  expect(await apply(firewalls[1], text, '--confirm-within', '1m', '--force')).toMatch(
    /fw1: (\d+) of \1 live sessions in its sample stopped. Traffic has stopped to 192.168.1.3 port 7000.*raftwall rules cancel/s,
  );
  expect(await firewalls[0].raftwall.command(['rules', 'cancel'])).toContain('is cancelled');
  expect(await marksOf(firewalls)).toEqual(['v1', 'v1']);
  await sessions.assertSurvival();
});

step('of two changes at once, all firewalls get the same one or none', async ({ firewalls }) => {
  const results = await Promise.allSettled(
    firewalls.map((it) => apply(it, ruleset(it.id), '--yes')),
  );
  const winner = firewalls.findLast((_, at) => results[at].status === 'fulfilled');
  const [first, second] = await marksOf(firewalls);
  expect(second).toBe(first);
  expect(first).toMatch(winner ? /^fw[12]$/ : /^v1$/);
});

step(
  '50 changes lose no session, let no banned host in, and raise no alarm',
  async (cluster) => {
    const { firewalls, topology, witness } = cluster;
    const [fw1, fw2] = firewalls;
    writeFileSync(join(fw1.directory, 'sets.yaml'), 'sets: [{ nft: inet fw banned }]');
    await fw1.raftwall.command(['config', 'apply', join(fw1.directory, 'sets.yaml')]);
    await topology.hostA.ip([`address add ${bannedHost}/24 dev eth0`]);
    await topology.hostB.exec('nft', [
      'table ip t { chain c { type filter hook input priority 0; udp dport 7999 counter drop; }; }',
    ]);
    const passed = async () =>
      Number(/packets (\d+)/.exec(await topology.hostB.exec('nft', ['list ruleset']))[1]);
    const sender = topology.hostA.spawn(process.execPath, [
      '-e',
      `const it = dgram.createSocket('udp4').bind(0, '${bannedHost}');
     setInterval(() => it.send('x', 7999, '${plan.hostB}'), 1);
     setTimeout(process.exit, 900_000);`,
    ]);
    await expect.poll(passed, { timeout: 10_000 }).toBeGreaterThan(0);
    await nft(fw1, `add element inet fw banned { ${bannedHost} timeout 1h comment "a, b }" }`);
    await expect.poll(() => nft(fw2, 'list set inet fw banned')).toContain(bannedHost);
    await expectHealthy(firewalls);
    const passedBefore = await passed();
    const arrivals = await cluster.keepOpening();

    const sockets = [...firewalls, witness].map(({ raftwall }) => raftwall.socket);
    const statuses = await statusesDuring(sockets, async () => {
      for (let change = 1; change <= 50; change += 1) {
        const text = ruleset(`n${change}`, { listed: `10.8.${2 * change}.0/24` });
        await apply(firewalls[change % 2], text, '--yes');
      }
      await sleep(10_000);
    });

    expect(sender.exitCode).toBeNull();
    sender.kill();
    expect(await passed()).toBe(passedBefore);
    const alarms = statuses.flatMap(({ health }) => health.problems.map(({ message }) => message));
    expect([...new Set(alarms)]).toEqual([]);
    expect(statuses.filter(({ node, ready }) => node !== 'fw3' && !ready)).toHaveLength(0);
    expect(await arrivals.settle()).toMatchObject({ dead: [], neverOpened: 0 });
    await sessions.assertSurvival();
    expect(await marksOf(firewalls)).toEqual(['n50', 'n50']);
    for (const it of firewalls)
      expect((await nft(it, 'list set inet fw banned')).match(/\d+(\.\d+){3}/g)).toEqual([
        '10.8.100.0',
        bannedHost,
      ]);
  },
  900_000,
);

step('a ban stays one through a reload by hand', async ({ firewalls: [fw1] }) => {
  await fw1.namespace.exec('nft', ['-f', join(fw1.dataDirectory, 'rules/confirmed.nft')]);
  await expect.poll(() => nft(fw1, 'list set inet fw banned')).toContain(bannedHost);
  expect(await marksOf([fw1])).toEqual(['n50']);
});

step('history, diff, rollback and the timeline cover the rules', async ({ firewalls }) => {
  const [fw1, fw2] = firewalls;
  const last = (await json(fw2, 'rules', 'history')).at(-1);
  expect(last).toMatchObject({
    by: 'local administrator on fw1',
    summary: 'apply: rules, lines +2 -2',
  });
  expect(await fw2.raftwall.command(['rules', 'history', `${last.revision}`])).toContain('"n50"');
  expect(await fw2.raftwall.command(['rules', 'diff', join(fw2.directory, 'site.nft')])).toMatch(
    /^- .*"n50"\n\+ .*"n49"$/m,
  );
  await fw2.raftwall.command(['rules', 'rollback', '--yes']);
  expect(await marksOf(firewalls)).toEqual(['n49', 'n49']);
  expect(await fw2.raftwall.command(['config', 'rollback', '0'])).toContain('The rules stay');
  expect(await fw1.raftwall.command(['rules'])).toContain('"n49"');
  const events = parseEvents(await fw1.raftwall.command(['events', '--json']));
  expect(events.map(({ message }) => message).join('\n')).toMatch(
    /The local administrator changed the rules .* \(rollback to \d+: rules, lines \+2 -2\)/,
  );
});

step(
  'a file without a flush replaces only its own tables, of up to 2 MiB',
  async ({ firewalls }) => {
    for (const it of firewalls) await nft(it, 'table inet f2b');
    const text = ruleset('plain').replace('flush ruleset', `#${'x'.repeat(2_000_000)}`);
    await apply(firewalls[0], `${text}table ip extra {\n}`, '--yes');
    await apply(firewalls[0], text, '--yes');
    expect(await marksOf(firewalls)).toEqual(['plain', 'plain']);
    expect(await nft(firewalls[1], 'list tables')).toMatch(/^(?!.*extra).*f2b/s);
    await expect(apply(firewalls[0], text + text)).rejects.toThrow('limit of 2097152 bytes');
  },
);

step(
  'a new range may cover many bans, and the others are loaded with it',
  async ({ firewalls }) => {
    const [fw1, fw2] = firewalls;
    const text = (listed) => ruleset('größer – 大', { listed }).replace('auto-merge; ', '');
    const covered = Array.from({ length: 40 }, (_, at) => `10.9.0.${2 * at + 1}`);
    writeFileSync(join(fw1.directory, 'sets.yaml'), 'sets: [{ nft: inet fw banned }]');
    await fw1.raftwall.command(['config', 'apply', join(fw1.directory, 'sets.yaml')]);
    await apply(fw1, text('10.8.0.0/24'), '--yes');
    await nft(fw1, `add element inet fw banned { ${covered}, 10.10.0.1 }`);
    await expect
      .poll(() => nft(fw2, 'list set inet fw banned'), { timeout: 10_000 })
      .toContain('10.10.0.1');
    expect(await apply(fw1, text('10.9.0.0/24'), '--yes')).not.toContain('conflict');
    expect(await nft(fw2, 'list set inet fw banned')).toMatch(/10\.9\.0\.0\/24, 10\.10\.0\.1\b/);
    expect(await marksOf([fw2])).toEqual(['größer – 大']);
    await expectHealthy(firewalls);
  },
);
