import { availableParallelism } from 'node:os';
import type { Worker } from 'node:worker_threads';
import { expect } from 'vitest';
import { Swarm, type SwarmOptions } from '../../src/testing/swarm.ts';
import type { SwarmFailure } from '../../src/testing/swarm-tally.ts';
import type { CompiledSources, Patch } from './compiled-sources.ts';

/** A defect that is made on purpose. */
export interface Defect extends Pick<SwarmOptions, 'choice' | 'scenario'> {
  readonly patches: readonly Patch[];
  /** Changes to the simulator that make a rare situation common. The run without the defect has them too. */
  readonly conditions?: readonly Patch[];
  /** The message of the check that fails. */
  readonly found: RegExp;
  /** The seed that found it last. */
  readonly seed: number;
  /** If that seed no longer does, one of the seeds up to this one has to. */
  readonly seedsMax: number;
}

/** Shows that a simulator finds defects. */
export class DefectSearch {
  readonly #sources: CompiledSources;
  readonly #worker: URL;
  /** Threads that have loaded the sources without a defect. */
  readonly #sound: Worker[] = [];

  constructor(sources: CompiledSources, workerFile: string) {
    this.#sources = sources;
    this.#worker = sources.url(workerFile);
  }

  async expectFound(name: string, defect: Defect): Promise<void> {
    const { conditions = [] } = defect;
    const patches = [...defect.patches, ...conditions];
    const failure = await this.#sources.withPatches(patches, () => this.#find(defect));
    expect(failure, `a seed that fails with ${defect.found}`).toBeDefined();
    const { seed } = failure!;
    if (seed !== defect.seed) console.log(`${name}: change its seed to ${seed}`);
    const workers = conditions.length === 0 ? this.#sound : undefined;
    const control = await this.#sources.withPatches(conditions, () =>
      this.#run(defect, seed, 1, workers),
    );
    expect(control?.message, `seed ${seed} without the defect`).toBeUndefined();
  }

  async close(): Promise<void> {
    await Promise.all(this.#sound.map((worker) => worker.terminate()));
    await this.#sources.remove();
  }

  async #find(defect: Defect): Promise<SwarmFailure | undefined> {
    let failure = await this.#run(defect, defect.seed, 1);
    let next = 1;
    // A defect may break other checks too, in an earlier seed.
    while (failure === undefined || !defect.found.test(failure.message)) {
      failure = await this.#run(defect, next, defect.seedsMax - next + 1);
      if (failure === undefined) break;
      next = failure.seed + 1;
    }
    return failure;
  }

  /** @returns the failure with the lowest seed */
  async #run(
    { choice, scenario }: Defect,
    firstSeed: number,
    seeds: number,
    idle?: Worker[],
  ): Promise<SwarmFailure | undefined> {
    const workers = Math.min(seeds, availableParallelism());
    const options = { firstSeed, seeds, minutes: null, workers, choice, scenario };
    const { failures } = await new Swarm(options, { worker: this.#worker, idle }).run();
    return failures[0];
  }
}
