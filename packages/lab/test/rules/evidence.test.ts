import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'vitest';
import { plan } from '../../src/index.ts';
import { statusesDuring } from '../support/health-poll.ts';
import { sharedCluster } from '../support/with-cluster.ts';
import { apply, expectHealthy, managed, marksOf, nft, rules, ruleset } from './managed-site.ts';

let sessions = null;
const step = sharedCluster({ firewalls: 2, witness: true, ...managed }, async (cluster) => {
  await cluster.start();
  await expectHealthy(cluster.firewalls);
  await apply(cluster.firewalls[0], ruleset('good'), '--yes');
  sessions = await cluster.openSessions({ sessions: 20 });
});

const lastSummary = async (firewall) =>
  JSON.parse(await rules(firewall, 'history', '--json')).at(-1).summary;
const withChain = (hook, rule) =>
  `${ruleset('bad')}table inet more { chain c { type filter hook ${hook} priority 0; ${rule}; }; }`;

async function expectUndone({ firewalls }, text, reason, options = ['--yes']) {
  const error = await apply(firewalls[1], text, ...options).catch((it) => it);
  expect(error).toMatchObject({ exitCode: 1, message: expect.stringMatching(reason) });
  expect(await marksOf(firewalls)).toEqual(['good', 'good']);
  expect(await rules(firewalls[0])).toContain('"good"');
}

step('R14: rules that drop all forwarded traffic return, also with --yes', async (cluster) => {
  const reason = /was undone.*(\d+) of \1 sampled sessions stopped.*--force/s;
  await expectUndone(cluster, ruleset('bad', { first: 'drop' }), reason);
  await sessions.assertSurvival();
  await expectUndone(cluster, ruleset('bad', { first: 'drop' }), reason, [
    '--confirm-within',
    '1h',
  ]);
  await sessions.assertSurvival();
});

step('R15: rules that accept only the open member connections return', async (cluster) => {
  const input = 'ct state established accept; iif lo accept; meta l4proto vrrp accept; drop';
  await expectUndone(
    cluster,
    ruleset('bad', { input }),
    /a new member connection to fw\d .* fails/,
  );
});

step('R15: so do rules that keep only the witness out', async (cluster) => {
  const { address } = (await cluster.witness.raftwall.status()).members.find(
    ({ id }) => id === 'fw3',
  );
  const input = `ip saddr ${address.split(':')[0]} ct state new drop`;
  await expectUndone(cluster, ruleset('bad', { input }), /fw3: a new member connection to fw1/);
});

step('R15: rules that block the adverts return before a split brain', async (cluster) => {
  const sockets = cluster.firewalls.map(({ raftwall }) => raftwall.socket);
  const statuses = await statusesDuring(sockets, async () => {
    const input = 'iifname "eth1" meta l4proto vrrp drop';
    await expectUndone(
      cluster,
      ruleset('bad', { input }),
      /fw2: the VRRP adverts .* no longer arrive on eth1/,
    );
    await expectUndone(
      cluster,
      withChain('output', 'meta l4proto vrrp drop'),
      /fw1: the VRRP adverts .* can no longer be sent/,
    );
    await sleep(1_500);
  });
  const masters = statuses.filter(({ vrrp }) => vrrp.state === 'MASTER').map(({ node }) => node);
  expect([...new Set(masters)]).toEqual(['fw1']);
  await expectHealthy(cluster.firewalls);
});

step('R15: rules that block a routing protocol in use return', async (cluster) => {
  const bfd = cluster.firewalls[0].namespace.spawn(process.execPath, [
    '-e',
    "dgram.createSocket('udp4').bind(3784); setTimeout(process.exit, 60_000)",
  ]);
  const input = 'udp dport { 3784, 4784 } drop';
  await expectUndone(cluster, ruleset('bad', { input }), /fw1: the input rules block BFD/).finally(
    () => bfd.kill(),
  );
});

step(
  'a strict input chain that accepts the cluster is confirmed, and no counter stays',
  async ({ firewalls }) => {
    const input =
      'ct state established accept; tcp dport 7650 accept; meta l4proto vrrp accept; drop';
    expect(await apply(firewalls[0], ruleset('good', { input }), '--yes')).toMatch(
      /0 of \d+ live sessions.*are confirmed/s,
    );
    for (const { namespace } of firewalls)
      expect(await namespace.exec('nft', ['list tables'])).not.toContain('raftwall_drill');
    await expectHealthy(firewalls);
  },
);

step('R14: a smaller loss is printed and recorded', async ({ firewalls: [fw1] }) => {
  const flows = await fw1.raftwall.command(['flows', '--json', '--dport', `${plan.echoPort}`]);
  const ports = flows
    .trim()
    .split('\n')
    .slice(0, 3)
    .map((it) => JSON.parse(it).original.sport);
  const text = ruleset('good', { first: `tcp sport { ${ports} } drop` });
  expect(await apply(fw1, text, '--yes')).toMatch(/fw1: 3 of 20 live sessions.*are confirmed/s);
  expect(await lastSummary(fw1)).toContain('3 of 20 sampled sessions stopped');
  expect(await fw1.raftwall.command(['events'])).toContain('3 of 20 sampled sessions stopped');
});

step(
  'R14: --force keeps a total loss, and a rollback to it needs the same evidence',
  async (cluster) => {
    const [fw1] = cluster.firewalls;
    const printed = await apply(fw1, ruleset('closed', { first: 'drop' }), '--yes', '--force');
    expect(await lastSummary(fw1)).toMatch(/forced; \d+ of \d+ sampled sessions stopped/);
    await rules(fw1, 'rollback', '1', '--yes');
    await sessions.assertSurvival(60_000);
    await expect(
      rules(fw1, 'rollback', /revision (\d+)/.exec(printed)[1], '--yes'),
    ).rejects.toThrow('was undone');
    expect(await marksOf(cluster.firewalls)).toEqual(['good', 'good']);
  },
);

step('R22: on full cores a good change is confirmed, without an error', async ({ firewalls }) => {
  const [fw1, fw2] = firewalls;
  await apply(fw1, ruleset('slow'), '--confirm-within', '1m');
  const burners = firewalls.flatMap(({ namespace }) =>
    [1, 2].map(() => namespace.spawn('timeout', ['40', 'sh', '-c', 'while :; do :; done'])),
  );
  try {
    expect(await rules(fw2, 'confirm')).toContain('are confirmed');
    expect(await apply(fw1, ruleset('busy'), '--yes')).not.toContain('error');
    expect(await marksOf(firewalls)).toEqual(['busy', 'busy']);
  } finally {
    for (const it of burners) it.kill();
  }
});

step('R22: a firewall that is slow to store the rules causes only a warning', async (cluster) => {
  const [fw1, fw2] = cluster.firewalls;
  const draft = join(fw2.dataDirectory, 'rules/confirmed.nft.draft');
  const slowSync = ['-e', 'trace=fsync', '-e', 'inject=fsync:delay_enter=18000000:when=1'];
  const tracer = fw2.namespace.spawn('strace', [
    ...['-f', '-p', `${fw2.raftwall.pid}`, '-P', draft],
    ...slowSync,
  ]);
  try {
    await once(tracer.stderr, 'data');
    const result = JSON.parse(await apply(fw1, ruleset('late'), '--yes', '--json'));
    expect(result.committed).toBe(true);
    expect(result.warnings).toContain('fw2 has not reported yet that it has stored the rules');
    await expect.poll(() => existsSync(draft), { timeout: 30_000 }).toBe(false);
  } finally {
    tracer.kill();
  }
  expect(await marksOf(cluster.firewalls)).toEqual(['late', 'late']);
  await expectHealthy(cluster.firewalls);
});

step('a good change during a planned move waits for it, and is confirmed', async (cluster) => {
  const master = await cluster.waitActive();
  const standby = cluster.firewalls.find((it) => it !== master);
  const moved = master.raftwall.command(['transfer', standby.id]);
  await expect.poll(() => nft(master, 'list tables'), { interval: 50 }).toContain('raftwall_drill');
  expect(await apply(standby, ruleset('moved'), '--yes')).toContain('are confirmed');
  await moved;
  expect(cluster.holder).toBe(standby);
  await sessions.assertSurvival();
});
