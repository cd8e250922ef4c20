import { setTimeout as sleep } from 'node:timers/promises';
import { CommandError } from '../errors.ts';
import { hasExternalCache } from '../setup/conntrackd.ts';
import type { Machine } from '../setup/machine.ts';
import { failureOf, type Services } from '../setup/services.ts';

const [pollMs, pollsMax] = [100, 100];

/** Starts conntrackd, and has it exchange all flows with its peer. @throws {CommandError} If it does not answer. */
export async function startConntrackd(
  services: Services,
  { conntrackdFile }: Machine,
  isBackup: boolean,
): Promise<void> {
  const command = (option: string): Promise<string | null> =>
    failureOf('conntrackd', ['-C', conntrackdFile, option]);
  await services.run('enable', 'conntrackd');
  if (!(await services.isActive('conntrackd'))) {
    // primary-backup.sh may have started one outside the service.
    await command('-k');
    await services.run('start', 'conntrackd');
  }
  for (let polls = 0; (await command('-s')) !== null; polls += 1) {
    if (polls === pollsMax)
      throw new CommandError(
        'conntrackd does not answer',
        'See journalctl -u conntrackd, and run this command again.',
      );
    await sleep(pollMs);
  }
  await command('-n');
  // With a cache, nothing would delete the copies that raftwalld has left in a BACKUP's kernel. -t flushes them after PurgeTimeout.
  if (!isBackup) await command('-B');
  else if (await hasExternalCache(conntrackdFile)) await command('-t');
}
