import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { SegmentLogStore } from '../../../raft-ts/src/storage/index.ts';
import { appendBatch, textEntry } from '../../../raft-ts/src/testing/log-store-contract.ts';
import type { Firewall } from '../../src/index.ts';
import { withCluster } from '../support/with-cluster.ts';
import { boot, cutPower, expectHealthy, randomNat } from './blackout.ts';

const SECTOR_BYTES = 512;

/** Adds a write that the power cut has interrupted: its footer is on the disk, and a sector before it is not. */
async function tearWrite({ raftwall, dataDirectory }: Firewall, clusterId: string): Promise<void> {
  await expect.poll(() => raftwall.running).toBe(false);
  const directory = join(dataDirectory, 'log');
  const store = new SegmentLogStore({ directory, clusterId });
  const { lastIndex, hardState } = await store.open();
  const vote = readFileSync(join(directory, 'vote'));
  const text = 'torn'.repeat(SECTOR_BYTES);
  await appendBatch(store, { entries: [textEntry(lastIndex + 1, hardState.term, text)] });
  await store.close();
  writeFileSync(join(directory, 'vote'), vote);

  const segments = readdirSync(directory).filter((name) => name.endsWith('.segment'));
  const file = join(directory, segments.sort().at(-1)!);
  const image = readFileSync(file);
  const sector = Math.ceil(image.indexOf(text) / SECTOR_BYTES) * SECTOR_BYTES;
  writeFileSync(file, image.fill(0, sector, sector + SECTOR_BYTES));
}

it('L3 a pair restores its sessions after a power cut has torn the last write on both disks', () =>
  withCluster({ firewalls: 2, rules: { extra: [randomNat] } }, async (cluster) => {
    const traffic = await cluster.openSessions({ sessions: 30 });
    const { cluster: clusterId } = await cluster.firewall('fw1').raftwall.status();
    await sleep(2_000);
    await cutPower(cluster);
    for (const firewall of cluster.firewalls) await tearWrite(firewall, clusterId);

    expect((await boot(cluster.firewall('fw2'))).restore).toMatchObject({ outcome: 'restored' });
    await boot(cluster.firewall('fw1'));
    await expectHealthy(cluster);
    await traffic.assertSurvival(90_000);
  }));
