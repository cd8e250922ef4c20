import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { sleepSync } from '../load/clock.ts';

/** The default of the kernel, and of systemd's `CPUQuota=`. */
export const periodMs = 100;

const [rootV1, rootV2] = ['/sys/fs/cgroup/cpu', '/sys/fs/cgroup'];
const removalAttemptsMax = 200;

/** A cgroup's files for a share of a core. Its weight is ten times the default, so that other processes do not delay it within its quota. */
export function quotaFiles(version: 1 | 2, share: number): Record<string, string> {
  const periodUs = 1_000 * periodMs;
  const quotaUs = Math.round(share * periodUs);
  if (version === 2) return { 'cpu.max': `${quotaUs} ${periodUs}`, 'cpu.weight': '1000' };
  return {
    'cpu.cfs_period_us': `${periodUs}`,
    'cpu.cfs_quota_us': `${quotaUs}`,
    'cpu.shares': '10240',
  };
}

/** From `cpu.stat` of either version. */
export function parseThrottledMs(stat: string): number {
  const [, unit, value] = /^throttled_(time|usec) (\d+)$/m.exec(stat)!;
  return Number(value) / (unit === 'time' ? 1e6 : 1e3);
}

/** A cgroup that limits a process and its children to a share of a core. It does not limit real-time threads. */
export class CpuQuota {
  readonly #root: string;
  readonly #group: string;
  /** The lab exits the process on SIGINT. */
  readonly #onExit = (): void => this.remove();

  /** @throws {Error} If the machine has no cgroups with the controller `cpu`. */
  constructor(pid: number, share: number) {
    const version = existsSync(join(rootV1, 'cpu.cfs_quota_us')) ? 1 : 2;
    this.#root = version === 1 ? rootV1 : rootV2;
    this.#group = join(this.#root, `raftwall-bench-${pid}`);
    if (version === 2)
      writeFileSync(join(rootV2, 'cgroup.subtree_control'), '+cpu', { flag: 'r+' });
    mkdirSync(this.#group);
    process.on('exit', this.#onExit);
    for (const [name, value] of Object.entries(quotaFiles(version, share)))
      writeFileSync(join(this.#group, name), value);
    for (const it of withDescendants(pid)) move(it, this.#group);
  }

  /** How long its threads have waited for the next period so far, as the sum over the cores. */
  get throttledMs(): number {
    return parseThrottledMs(readFileSync(join(this.#group, 'cpu.stat'), 'utf8'));
  }

  /** Its processes run on without a limit. */
  remove(): void {
    process.off('exit', this.#onExit);
    for (let attempt = 1; ; attempt += 1) {
      const pids = readFileSync(join(this.#group, 'cgroup.procs'), 'utf8').match(/\d+/g) ?? [];
      for (const pid of pids) move(Number(pid), this.#root);
      try {
        rmdirSync(this.#group);
        return;
      } catch (error) {
        // A process that is exiting cannot be moved.
        if (attempt === removalAttemptsMax) throw error;
        sleepSync(10);
      }
    }
  }
}

function move(pid: number, group: string): void {
  try {
    writeFileSync(join(group, 'cgroup.procs'), String(pid));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
  }
}

function withDescendants(pid: number): number[] {
  const table = execFileSync('ps', ['-e', '-o', 'pid=,ppid='], { encoding: 'utf8' });
  const rows = [...table.matchAll(/(\d+) +(\d+)/g)];
  const family = (parent: number): number[] => [
    parent,
    ...rows.filter((it) => Number(it[2]) === parent).flatMap((it) => family(Number(it[1]))),
  ];
  return family(pid);
}
