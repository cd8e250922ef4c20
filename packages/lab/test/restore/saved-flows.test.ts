import { appendFileSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { runQuietly } from '../../src/command.ts';
import { Disk } from '../../src/disk.ts';
import { type Cluster, type Firewall, plan, waitFor } from '../../src/index.ts';
import { withCluster } from '../support/with-cluster.ts';
import { boot, expectHealthy, randomNat } from './blackout.ts';

const BANNED_PORT = 7_101;
const pair = { firewalls: 2, rules: { extra: [randomNat] } };
const fileOf = ({ dataDirectory }: Firewall): string => join(dataDirectory, 'saved-flows');

/** fw2 has all sessions on its disk and is off. fw1 has saved them. */
async function leaveAlone(cluster: Cluster) {
  const [fw1, fw2] = cluster.firewalls;
  const banned = await cluster.openSessions({ sessions: 20, echoPort: BANNED_PORT });
  const others = await cluster.openSessions({ sessions: 20 });
  await sleep(2_500);
  await fw2.powerLoss();
  await waitFor('fw1 has saved its flows', () => readFileSync(fileOf(fw1)));
  const deleteBanned = async (): Promise<void> => {
    await fw1.raftwall.command(['flows', 'delete', '--dport', `${BANNED_PORT}`]);
    await banned.mark();
  };
  const expectDeleted = async (): Promise<void> => {
    const listing = ['-L', '-p', 'tcp', '-s', plan.hostA, '--dport', `${BANNED_PORT}`];
    for (const { id, namespace } of cluster.powered)
      expect(await namespace.exec('conntrack', listing), id).toBe('');
    expect((await banned.settle(500)).survived).toBe(0);
  };
  await sleep(500);
  return { fw1, fw2, others, deleteBanned, expectDeleted };
}

it('K21 a flipped bit in the saved delete costs nothing when both firewalls boot', () =>
  withCluster(pair, async (cluster) => {
    const { fw1, fw2, others, deleteBanned, expectDeleted } = await leaveAlone(cluster);
    await deleteBanned();
    await fw1.powerLoss();
    const bytes = readFileSync(fileOf(fw1));
    bytes[bytes.length - 10] ^= 1;
    writeFileSync(fileOf(fw1), bytes);

    await Promise.all([boot(fw1), boot(fw2)]);
    await expectHealthy(cluster);
    await expectDeleted();
    await others.assertSurvival();
  }));

it('K21 saved flows that end in zeros are restored', () =>
  withCluster(pair, async (cluster) => {
    const { fw1, others, deleteBanned, expectDeleted } = await leaveAlone(cluster);
    await deleteBanned();
    await fw1.powerLoss();
    appendFileSync(fileOf(fw1), Buffer.alloc(4_096));

    expect((await boot(fw1)).restore).toMatchObject({ outcome: 'restored' });
    await waitFor('fw1 has the VIPs', () => cluster.holder);
    await expectDeleted();
    await others.assertSurvival();
  }));

it('K21 a full disk is reported, and the last save and later deletes outlast a power cut', () =>
  withCluster(
    pair,
    async (cluster) => {
      const { fw1, others, deleteBanned, expectDeleted } = await leaveAlone(cluster);
      const codes = async (): Promise<string[]> =>
        (await fw1.raftwall.status()).health.problems.map(({ code }) => code);
      const filler = join(fw1.dataDirectory, 'filler');
      const fillDisk = (): void => {
        runQuietly('fallocate', ['--length', '2G', filler]);
        runQuietly('dd', ['if=/dev/zero', `of=${filler}`, 'oflag=append,sync', 'conv=notrunc']);
      };
      fillDisk();
      await cluster.openSessions({ sessions: 10, echoPort: 7_102 });
      await expect.poll(codes, { timeout: 10_000 }).toContain('flows-not-saved');
      const doctor = await fw1.raftwall.command(['doctor']).catch((it) => it.stdout);
      expect(doctor).toContain('fw1 cannot save its flows');
      await deleteBanned();
      await fw1.powerLoss();

      expect((await boot(fw1)).restore).toMatchObject({ outcome: 'restored' });
      await waitFor('fw1 has the VIPs', () => cluster.holder);
      await expectDeleted();
      await others.assertSurvival();

      fillDisk();
      await expect.poll(codes).toContain('flows-not-saved');
      rmSync(filler);
      await expect.poll(codes).not.toContain('flows-not-saved');
    },
    async (cluster) => void (await Disk.mountAll(cluster)),
  ));
