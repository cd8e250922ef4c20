import { setTimeout as sleep } from 'node:timers/promises';
import { conntrackdProcesses, thisHost } from '@raftwall/daemon/host-checks';
import { CommandError } from '../errors.ts';
import { hasExternalCache } from './conntrackd.ts';
import type { Machine } from './machine.ts';
import { failureOf, type Services } from './services.ts';
import type { Execution } from './startup.ts';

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
    await endStrays(conntrackdFile);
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

/** It would send the flows that raftwalld writes into this kernel back to the MASTER. */
export async function stopConntrackd(services: Services, execution: Execution): Promise<void> {
  const { machine, undo, report } = execution;
  const file = machine.conntrackdFile;
  const isActive = await services.isActive('conntrackd');
  if (isActive || (await pidsOf(file)).length > 0) {
    report('Stopping conntrackd');
    undo.add('conntrackd -n', () => failureOf('conntrackd', ['-C', file, '-n']));
    undo.add('systemctl start conntrackd', () => services.run('start', 'conntrackd'));
    if (isActive) await services.run('stop', 'conntrackd');
    await endStrays(file);
  }
  await services.setEnabled('conntrackd', false, undo);
}

/** primary-backup.sh starts a conntrackd if none answers, as at a boot. That one runs outside its service. */
async function endStrays(file: string): Promise<void> {
  for (let polls = 0; ; polls += 1) {
    const pids = await pidsOf(file);
    if (pids.length === 0) return;
    if (polls === pollsMax)
      throw new CommandError(
        `conntrackd (pid ${pids[0]}) does not exit`,
        'End it, and run this command again.',
      );
    try {
      for (const pid of pids) process.kill(pid);
    } catch {
      // It has just exited. Any other cause ends in the error above.
    }
    await sleep(pollMs);
  }
}

async function pidsOf(file: string): Promise<readonly number[]> {
  return (await conntrackdProcesses(thisHost))
    .filter((it) => it.file === file)
    .map(({ pid }) => pid);
}
