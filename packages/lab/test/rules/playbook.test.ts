import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { startSshd } from '../../src/ssh-session.ts';
import { sharedCluster } from '../support/with-cluster.ts';
import { expectHealthy, managed, marksOf, nft, ruleset } from './managed-site.ts';

const repository = join(import.meta.dirname, '../../../..');
const insideAddresses = { fw1: '192.168.0.11', fw2: '192.168.0.12' };
const hosts = {};

/** Host A manages the firewalls through a real sshd, over connections that it shares and keeps. */
const step = sharedCluster({ firewalls: 2, ...managed }, async (cluster) => {
  await cluster.start();
  for (const { id, directory, namespace, raftwall } of cluster.firewalls) {
    const home = join(directory, 'ssh');
    await startSshd({ directory: home, server: namespace, client: cluster.topology.hostA });
    mkdirSync(join(home, 'bin'));
    const command = `${process.execPath} ${repository}/packages/cli/bin/raftwall --socket ${raftwall.socket}`;
    writeFileSync(join(home, 'bin/raftwall'), `#!/bin/sh\nexec ${command} "$@"\n`, { mode: 0o755 });
    hosts[id] = {
      ansible_host: insideAddresses[id],
      ansible_private_key_file: join(home, 'user_key'),
      ansible_python_interpreter: `/usr/bin/env PATH=${home}/bin:/usr/bin:/bin /usr/bin/python3`,
      ansible_ssh_args: `-F none -o ControlMaster=auto -o ControlPersist=20s -o ControlPath=${home}/c`,
      ansible_ssh_extra_args: `-o UserKnownHostsFile=${home}/known -o StrictHostKeyChecking=accept-new`,
    };
  }
  await expectHealthy(cluster.firewalls);
});

/** Only the play that applies the rules. @returns its output, which ends with the exit code */
function play({ directory, topology }, text, more = {}) {
  const [file, inventory] = [join(directory, 'site.nft'), join(directory, 'inventory.json')];
  const vars = { raftwall_rules: file, ansible_user: 'root', ansible_pipelining: true, ...more };
  writeFileSync(file, text);
  writeFileSync(inventory, JSON.stringify({ firewalls: { hosts, vars } }));
  const playbook = `${repository}/deploy/ansible/raftwall.yml --start-at-task 'Compare the rules'`;
  const environment = `LC_ALL=C.UTF-8 ANSIBLE_NOCOLOR=1 ANSIBLE_HOME=${directory}/ansible`;
  const script = `(${environment} ansible-playbook -i ${inventory} ${playbook}; echo exit $?) </dev/null 2>&1 | cat`;
  return topology.hostA.exec('bash', ['-c', script], { timeoutMs: 120_000 });
}

step('the first run confirms the rules', async (cluster) => {
  expect(await play(cluster, ruleset('good'))).toMatch(/exit 0\n$/);
  expect(await cluster.firewalls[1].raftwall.command(['rules'])).toContain('"good"');
});

step('R18: rules that block a new login to the second firewall are cancelled', async (cluster) => {
  const input = `ip daddr ${insideAddresses.fw2} tcp dport 22 ct state new reject`;
  expect(await play(cluster, ruleset('bad', { input }))).toMatch(
    /block a new login to fw2,.*exit 2\n$/s,
  );
  expect(await marksOf(cluster.firewalls)).toEqual(['good', 'good']);
});

step('R14: a run fails if its rules stop the sessions', async (cluster) => {
  const sessions = await cluster.openSessions({ sessions: 10 });
  expect(await play(cluster, ruleset('bad', { first: 'drop' }))).toMatch(
    /10 of 10 sampled sessions stopped.*exit 2\n$/s,
  );
  expect(await marksOf(cluster.firewalls)).toEqual(['good', 'good']);
  await sessions.assertSurvival();
});

step(
  'R16: a nightly run removes a rule that was added by hand, and the next changes nothing',
  async (cluster) => {
    const [fw1, fw2] = cluster.firewalls;
    for (const it of [fw1, fw2]) await nft(it, 'add rule inet fw forward tcp dport 4711 accept');
    expect(await play(cluster, ruleset('good'))).toMatch(
      /fw1, fw2.*tcp dport 4711 accept.*exit 0\n$/s,
    );
    for (const it of [fw1, fw2]) expect(await nft(it, 'list ruleset')).not.toContain('4711');
    expect(await play(cluster, ruleset('good'))).toMatch(/fw1 +: ok=\d+ +changed=0.*exit 0\n$/s);
  },
);
