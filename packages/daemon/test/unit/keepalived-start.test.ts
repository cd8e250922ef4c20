import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { KeepalivedProcess } from '@raftwall/keepalived';
import { expect, it, onTestFinished, vi } from 'vitest';
import { joinVrrp } from '../../src/vrrp/vrrp.ts';

it('a start of keepalived is noticed by its first line, without a poll or a change of state', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'raftwall-vrrp-'));
  const fifo = join(directory, 'fifo');
  const isRunning = vi.spyOn(KeepalivedProcess.prototype, 'isRunning').mockReturnValue(false);
  const vrrp = await joinVrrp({ vrrp: { fifo, groups: [] } }, null, console);
  onTestFinished(async () => {
    isRunning.mockRestore();
    await vrrp.stop();
    rmSync(directory, { recursive: true });
  });
  const onStarted = vi.fn();
  vrrp.onStarted(onStarted);
  writeFileSync(fifo, 'INSTANCE "lan" BACKUP 100\n');
  await expect.poll(() => onStarted.mock.calls).toHaveLength(1);
});
