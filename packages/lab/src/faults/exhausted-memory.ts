import { existsSync } from 'node:fs';
import { mkdir, rmdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { run } from '../command.ts';
import type { Firewall } from '../firewall.ts';
import { waitFor } from '../wait.ts';
import type { Fault } from './fault.ts';

const QUESTIONS_AT_ONCE = 50;
const PAUSE_MS = 20;
/** Beside what the process has already, which stays charged to the group that it was in. */
const LIMIT_BYTES = 1024 * 1024;

/** Files that a group of processes may have its limit in: cgroups of version 1 and 2. */
const GROUPS = [
  { parent: '/sys/fs/cgroup/memory', limit: 'memory.limit_in_bytes' },
  { parent: '/sys/fs/cgroup', limit: 'memory.max' },
];

/** As a service whose `MemoryMax` is reached: the kernel kills raftwalld when it wants more. */
export const exhaustedMemory: Fault = {
  name: 'exhausted-memory',
  title: 'raftwalld runs out of memory, is killed and restarted',
  isOwnPart: true,
  async inject({ victim, outageMs }) {
    const release = await limitMemory(victim.raftwall.pid);
    return async () => {
      await untilStarved(victim);
      await release();
      await sleep(outageMs);
      victim.startRaftwall();
    };
  },
};

/** @returns takes the limit away when the process is gone */
async function limitMemory(pid: number): Promise<() => Promise<void>> {
  for (const { parent, limit } of GROUPS) {
    const group = join(parent, `raftwall-lab-${pid}`);
    const isMade = await mkdir(group).then(
      () => true,
      () => false,
    );
    if (!isMade) continue;
    const release = async (): Promise<void> => {
      await waitFor(`${group} is empty`, () => rmdir(group).then(() => true));
    };
    if (existsSync(join(group, limit))) {
      await writeFile(join(group, limit), String(LIMIT_BYTES));
      await writeFile(join(group, 'cgroup.procs'), String(pid));
      return release;
    }
    await release();
  }
  // Without such groups the process has a limit of its own, and dies when it asks for more.
  await run('prlimit', ['--pid', String(pid), '--as=1', '--data=1']);
  return () => Promise.resolve();
}

/** A standby with little to do lives for minutes on the memory that it has: many questions at once need more. */
async function untilStarved({ raftwall }: Firewall): Promise<void> {
  const ended = raftwall.ended().then(() => true);
  while (!(await Promise.race([ended, sleep(PAUSE_MS, false)]))) {
    const questions = Array.from({ length: QUESTIONS_AT_ONCE }, () => raftwall.metrics());
    await Promise.race([ended, Promise.allSettled(questions)]);
  }
}
