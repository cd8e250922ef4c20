import { type ChildProcess, fork } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { endProcess } from '../load/end-process.ts';
import { freeAddress } from '../load/free-address.ts';
import type { LatencySummary } from '../load/latency.ts';
import type {
  Focus,
  PipelineAnswer,
  PipelineRequest,
  PipelineSetting,
  PipelineStanding,
  TurnOver,
  Usage,
} from './messages.ts';

const memberProcess = fileURLToPath(new URL('member-process.js', import.meta.url));
const daemonScript = readFileSync(
  new URL('../../../daemon/bin/raftwalld', import.meta.url),
  'utf8',
);
/** What the daemon's first line tells V8. */
const execArgv = daemonScript.split('\n')[0]!.match(/--\S+/g) ?? [];
const timeoutMs = 60_000;
const askEveryMs = 20;

type Answer<K extends PipelineAnswer['kind']> = Extract<PipelineAnswer, { kind: K }>;

/** A node in a process of its own. */
class PipelineProcess {
  readonly child: ChildProcess;

  constructor(setting: PipelineSetting) {
    this.child = fork(memberProcess, [JSON.stringify(setting)], {
      execArgv,
      serialization: 'advanced',
    });
  }

  /** @throws {Error} If the member fails or ends before it answers. */
  ask<K extends PipelineRequest['kind']>(
    request: Extract<PipelineRequest, { kind: K }>,
  ): Promise<Answer<K>> {
    const { child } = this;
    return new Promise((resolve, reject) => {
      const onExit = (): void => reject(new Error(`member process ${child.pid} has ended`));
      child.once('exit', onExit);
      child.once('message', (answer: PipelineAnswer) => {
        child.off('exit', onExit);
        if (answer.kind === 'failed') reject(new Error(answer.message));
        else resolve(answer as Answer<K>);
      });
      child.send(request);
    });
  }
}

/** What one load has cost. */
export interface LoadCost {
  readonly seconds: number;
  readonly commit: LatencySummary;
  readonly active: Usage;
  readonly standbys: readonly Usage[];
}

/** Nodes as processes on the loopback interface, one of them the active one, all with synthetic kernels. */
export class PipelineCluster {
  readonly #processes: readonly PipelineProcess[];
  readonly #active: PipelineProcess;

  private constructor(processes: readonly PipelineProcess[], active: PipelineProcess) {
    this.#processes = processes;
    this.#active = active;
  }

  /** @throws {Error} If no node becomes active in time. */
  static async start(
    directory: string,
    size: number,
    { isCheckpointed = true }: { readonly isCheckpointed?: boolean } = {},
  ): Promise<PipelineCluster> {
    const ids = Array.from({ length: size }, (_, i) => `node${i + 1}`);
    const addresses = await Promise.all(ids.map(freeAddress));
    const members = Object.fromEntries(ids.map((id, i) => [id, addresses[i]!]));
    const processes = ids.map(
      (id) => new PipelineProcess({ id, directory: join(directory, id), members, isCheckpointed }),
    );
    try {
      const active = await untilSome(processes, (standings) =>
        standings.findIndex(({ isActive }) => isActive),
      );
      await processes[active]!.ask({ kind: 'raise-limit' });
      return new PipelineCluster(processes, processes[active]!);
    } catch (error) {
      await Promise.all(processes.map(({ child }) => endProcess(child)));
      throw error;
    }
  }

  /** Runs a load on the active node and waits until all kernels are level. @throws {Error} If the tables differ then. */
  async turnOver(load: TurnOver): Promise<LatencySummary> {
    const { commit } = await this.#active.ask({ kind: 'turn-over', load });
    await untilSome(this.#processes, (standings) => (isSettled(standings) ? 0 : -1));
    return commit;
  }

  /** The same, and what it has cost. */
  async measure(load: TurnOver, focus: Focus): Promise<LoadCost> {
    const standbys = this.#processes.filter((one) => one !== this.#active);
    const ordered = [this.#active, ...standbys];
    await Promise.all(ordered.map((one) => one.ask({ kind: 'begin', focus })));
    const startMs = performance.now();
    const commit = await this.turnOver(load);
    const seconds = (performance.now() - startMs) / 1000;
    const usages = await Promise.all(ordered.map((one) => one.ask({ kind: 'end' })));
    return { seconds, commit, active: usages[0]!, standbys: usages.slice(1) };
  }

  /** Of the active node. */
  standing(): Promise<PipelineStanding> {
    return this.#active.ask({ kind: 'standing' });
  }

  async stop(): Promise<void> {
    await Promise.all(this.#processes.map(({ child }) => endProcess(child)));
  }
}

function isSettled(standings: readonly PipelineStanding[]): boolean {
  const [first] = standings;
  const isLevel = standings.every(
    ({ appliedIndex, isLevel }) => isLevel && appliedIndex === first!.appliedIndex,
  );
  if (!isLevel) return false;
  if (standings.every(({ digest }) => digest === first!.digest)) return true;
  throw new Error(`the tables differ: ${JSON.stringify(standings)}`);
}

/** Asks all until `find` says which, by its position. */
async function untilSome(
  processes: readonly PipelineProcess[],
  find: (standings: readonly PipelineStanding[]) => number,
): Promise<number> {
  const deadlineMs = performance.now() + timeoutMs;
  while (performance.now() < deadlineMs) {
    const standings = await Promise.all(processes.map((one) => one.ask({ kind: 'standing' })));
    const position = find(standings);
    if (position >= 0) return position;
    await sleep(askEveryMs);
  }
  throw new Error(`the nodes did not come level in ${timeoutMs} ms`);
}
