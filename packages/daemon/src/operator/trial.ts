import { existsSync, readFileSync } from 'node:fs';
import { readdir, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { TrialMember } from '@raftwall/admin-api';
import { formats, type NodeStatus, type PeerCalls, topic } from '@raftwall/replicator';
import type { DaemonConfig } from '../config/options.ts';
import { abortMarkerName, originalsName } from '../config/state-names.ts';
import { readSettings } from '../setup/cluster-settings.ts';

export interface TrialDependencies {
  readonly calls: PeerCalls;
  readonly config: () => DaemonConfig;
  readonly configFile: string | undefined;
  readonly shutDown: () => void;
}

interface Usage {
  readonly atMs: number;
  readonly cpuUs: number;
  readonly writtenBytes: number;
}

export const trialCost = topic('trial', formats.none, formats.json<TrialMember>());

const answerMs = 3_000;
/** A start compiles code and allocates the log. That is left out of the cost as soon as there is as much time after it. */
const warmUpMs = 30_000;

/** The daemon's part in the `trial` commands: what each member costs, and the exit after an abort. */
export class Trial {
  readonly #dependencies: TrialDependencies;
  readonly #started = readUsage();
  #warm: Usage | null = null;

  constructor(dependencies: TrialDependencies) {
    this.#dependencies = dependencies;
    dependencies.calls.serve(trialCost, () => this.#own());
  }

  /** Of the firewalls that answer. */
  async collect({ members }: NodeStatus): Promise<readonly TrialMember[]> {
    const firewalls = members.filter(({ witness, reachable }) => reachable && !witness);
    const { calls } = this.#dependencies;
    const answers = await Promise.all(
      firewalls.map(({ id }) => calls.ask(id, trialCost, undefined, { timeoutMs: answerMs })),
    );
    return answers.filter((it) => it !== null);
  }

  /** A MASTER that has gone back to conntrackd keeps sending its flows until no firewall depends on them. */
  poll({ members }: NodeStatus): void {
    const { config, shutDown } = this.#dependencies;
    if (performance.now() - this.#started.atMs >= warmUpMs) this.#warm ??= readUsage();
    const { kernel, node } = config();
    if (kernel.apply || !members.every(({ trial, witness }) => trial || witness)) return;
    if (existsSync(join(node.dataDir, abortMarkerName))) shutDown();
  }

  async #own(): Promise<TrialMember> {
    const config = this.#dependencies.config();
    const now = readUsage();
    const from =
      this.#warm !== null && now.atMs - this.#warm.atMs >= warmUpMs ? this.#warm : this.#started;
    const seconds = (now.atMs - from.atMs) / 1_000;
    return {
      id: config.node.id,
      seconds,
      cpuShare: (now.cpuUs - from.cpuUs) / 1e6 / seconds,
      memoryBytes: process.memoryUsage.rss(),
      diskBytes: await sizeOf(config.node.dataDir),
      writtenBytesPerSecond: (now.writtenBytes - from.writtenBytes) / seconds,
      canAbort: await canAbort(this.#dependencies.configFile),
      priorities: JSON.stringify((await readSettings(config)).bands),
    };
  }
}

/** The paths are relative, because `init --root` moves them all. A file that this user cannot see may exist. */
async function canAbort(configFile: string | undefined): Promise<boolean> {
  if (configFile === undefined) return true;
  const found = [originalsName, '../conntrackd/conntrackd.conf'].map((name) =>
    stat(join(dirname(configFile), name)).then(
      () => true,
      ({ code }) => code !== 'ENOENT',
    ),
  );
  return (await Promise.all(found)).includes(true);
}

function readUsage(): Usage {
  const { userCPUTime, systemCPUTime, fsWrite } = process.resourceUsage();
  // The fields cutime and cstime, in ticks of 10 ms, have the programs that list the rules.
  const [user = 0, system = 0] = readFileSync('/proc/self/stat', 'latin1')
    .split(') ')
    .at(-1)!
    .split(' ')
    .slice(13)
    .map(Number);
  const cpuUs = userCPUTime + systemCPUTime + 10_000 * (user + system);
  return { atMs: performance.now(), cpuUs, writtenBytes: 512 * fsWrite };
}

/** Files come and go meanwhile. */
async function sizeOf(path: string): Promise<number> {
  const found = await stat(path).catch(() => null);
  const names = found?.isDirectory() ? await readdir(path).catch(() => []) : [];
  const sizes = await Promise.all(names.map((name) => sizeOf(join(path, name))));
  return sizes.reduce((sum, it) => sum + it, 512 * (found?.blocks ?? 0));
}
