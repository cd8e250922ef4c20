import { execFileSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { renameSync } from 'node:fs';
import { expect, it } from 'vitest';
import { plan, waitFor } from '../../src/index.ts';
import { withMachines } from '../support/with-cluster.ts';
import { Machine, vipChanges } from './machine.ts';

const SESSIONS = 200;
const PKI = 'var/lib/raftwall/pki';

const daysLeft = (pem: string): number =>
  Math.round((Date.parse(new X509Certificate(pem).validTo) - Date.now()) / 86_400_000);

/** Replaces the node's certificate by one for the same key, name and addresses that ends in `days`. */
function age(machine: Machine, days: number): void {
  const script = `openssl x509 -in node.pem -x509toreq -key node.key -copy_extensions copy |
    openssl x509 -req -copy_extensions copy -CA ca.pem -CAkey ca.key -days ${days} -out old.pem`;
  execFileSync('sh', ['-c', script], { cwd: machine.path(PKI), stdio: 'pipe' });
  expect(daysLeft(machine.read(`${PKI}/old.pem`))).toBe(days);
  renameSync(machine.path(`${PKI}/old.pem`), machine.path(`${PKI}/node.pem`));
}

/** The member port and the API both present a certificate that is valid for a year again. */
async function expectRenewed(machine: Machine): Promise<void> {
  await expect.poll(() => daysLeft(machine.read(`${PKI}/node.pem`))).toBe(365);
  const { fingerprint256 } = new X509Certificate(machine.read(`${PKI}/node.pem`));
  for (const port of [7650, 7680]) {
    const client = `openssl s_client -connect ${machine.address}:${port} </dev/null 2>/dev/null || true`;
    const presented = async () =>
      new X509Certificate(await machine.namespace.exec('sh', ['-c', client]));
    await expect.poll(presented).toHaveProperty('fingerprint256', fingerprint256);
  }
}

it('certificates near their expiry are renewed under traffic, also after the first node is gone permanently', () =>
  withMachines({}, async (cluster) => {
    const [fw1, fw2, fw3] = [1, 2, 3].map((n) => new Machine(cluster, n)) as [
      Machine,
      Machine,
      Machine,
    ];
    const vips = ['--vip', plan.virtualLeft, '--vip', plan.virtualRight];
    await fw1.raftwall('init', '--name', 'edge', ...fw1.own, ...vips);
    await waitFor('fw1 has the VIPs', () => cluster.holder);
    const moves = vipChanges(cluster);
    const traffic = await cluster.openSessions({ sessions: SESSIONS });
    for (const machine of [fw2, fw3])
      await machine.raftwall('join', await fw1.token(), ...machine.own);

    for (const machine of [fw1, fw2]) age(machine, 2);
    for (const machine of [fw1, fw2]) await expectRenewed(machine);
    await expect.poll(() => fw3.raftwall('events')).toContain('The certificate was renewed on fw2');
    await traffic.assertSurvival();
    expect(moves).toEqual([]);

    await cluster.firewall('fw1').powerLoss();
    await cluster.waitTakeover(cluster.firewall('fw1'));
    await waitFor('fw1 is removed', () => fw2.raftwall('members', 'remove', 'fw1'));
    for (const machine of [fw2, fw3]) age(machine, 1);
    for (const machine of [fw2, fw3]) await expectRenewed(machine);

    // A new member has to connect to both with their new certificates.
    const fw4 = new Machine(cluster, (await cluster.addFirewall()).index);
    await fw4.raftwall('join', await fw3.token(), ...fw4.own);
    await fw4.systemctl('stop', 'raftwalld');
    age(fw4, -1);
    await fw4.systemctl('start', 'raftwalld');
    await fw4.raftwall('status', '--wait-ready', '60');
    await expectRenewed(fw4);
    await fw2.waitForVoters(['fw2', 'fw3', 'fw4']);
    await traffic.assertSurvival();
    await traffic.close();
  }));
