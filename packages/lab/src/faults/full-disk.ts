import { appendFileSync, mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { run, runQuietly } from '../command.ts';
import type { Firewall } from '../firewall.ts';
import type { Fault } from './fault.ts';
import { waitForStorageExit } from './storage-exit.ts';

const DISK_MEBIBYTES = 48;
const BLOCK = Buffer.alloc(1 << 16);

/** The disk of the data directory is full; somebody makes room and starts raftwalld again. */
export const fullDisk: Fault = {
  name: 'full-disk',
  title: 'the disk is full; space is freed and raftwalld is restarted',
  // The daemon needs space only for a new segment or a checkpoint, and small segments bring both soon.
  cluster: { node: { raftLog: { segmentBytes: 1 << 16 } } },
  async prepare(cluster) {
    for (const { dataDirectory } of cluster.firewalls) {
      mkdirSync(dataDirectory, { recursive: true });
      const size = `size=${DISK_MEBIBYTES}m`;
      await run('mount', ['-t', 'tmpfs', '-o', size, 'raftwall-lab', dataDirectory]);
      cluster.onRemove(() => runQuietly('umount', ['--lazy', dataDirectory]));
    }
  },
  isOwnPart: true,
  async inject({ victim, outageMs }) {
    const ballast = fillDisk(victim);
    return async () => {
      await waitForStorageExit(victim);
      await sleep(outageMs);
      rmSync(ballast);
      victim.startRaftwall();
    };
  },
};

/** @returns the file that takes all room */
function fillDisk({ dataDirectory }: Firewall): string {
  const ballast = join(dataDirectory, 'ballast');
  for (;;) {
    try {
      appendFileSync(ballast, BLOCK);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOSPC') return ballast;
      throw error;
    }
  }
}
