import { setFlagsFromString } from 'node:v8';
import { Worker } from 'node:worker_threads';
import type { SimulatorOptions } from './simulator.ts';
import { addTally, emptyTally, type SwarmTally } from './swarm-tally.ts';

/** The seeds that a {@link Swarm} runs, and on how many threads. */
export interface SwarmOptions {
  readonly firstSeed: number;
  /** `Infinity` when `minutes` alone ends it. */
  readonly seeds: number;
  /** No further seed is begun after this many; null for no limit. */
  readonly minutes: number | null;
  readonly workers: number;
  readonly choice?: Pick<SimulatorOptions, 'membership' | 'disk' | 'rollback'>;
  /** Passed on to a worker script that has several kinds of run. */
  readonly scenario?: string;
  /** No further seed is begun after this many have failed; 1. */
  readonly failuresMax?: number;
}

/** The script that the threads of a {@link Swarm} run. */
export interface SwarmDependencies {
  /** `sim-worker.js`, compiled. */
  readonly worker: URL;
  /** Threads are taken from here and put back, so that the next swarm finds their code compiled. The caller terminates them. */
  readonly idle?: Worker[];
  /** Called about every `progressMs` with what there is so far. */
  readonly onProgress?: (tally: SwarmTally, elapsedMs: number) => void;
}

/** Seeds that a worker gets in one go. */
export interface SwarmChunk {
  readonly firstSeed: number;
  readonly seeds: number;
  readonly choice: NonNullable<SwarmOptions['choice']>;
  readonly scenario?: string | undefined;
}

const progressMs = 10_000;

/**
 * Node.js 20 can abort the process if a thread ends while V8 optimizes its code in the background.
 * So each thread optimizes its own code.
 */
function startThread(script: URL): Worker {
  setFlagsFromString('--no-concurrent-recompilation');
  return new Worker(script);
}

/**
 * Runs seeds on several worker threads until all are done, time is up, or `failuresMax` have failed.
 * It sets the V8 flag `--no-concurrent-recompilation`, which applies to all threads that the process starts afterwards.
 */
export class Swarm {
  readonly #options: SwarmOptions;
  readonly #dependencies: SwarmDependencies;
  readonly #tally = emptyTally();
  readonly #startMs = performance.now();
  #nextSeed: number;
  #nextProgressMs = progressMs;

  constructor(options: SwarmOptions, dependencies: SwarmDependencies) {
    this.#options = options;
    this.#dependencies = dependencies;
    this.#nextSeed = options.firstSeed;
  }

  /** The failures are sorted by seed. Seeds under way are finished first. */
  async run(): Promise<SwarmTally> {
    const workers = Array.from({ length: this.#options.workers }, () => this.#work());
    await Promise.all(workers);
    this.#tally.failures.sort((a, b) => a.seed - b.seed);
    return this.#tally;
  }

  get elapsedMs(): number {
    return performance.now() - this.#startMs;
  }

  async #work(): Promise<void> {
    const { idle, worker: script } = this.#dependencies;
    const worker = idle?.pop() ?? startThread(script);
    try {
      for (let chunk = this.#take(); chunk !== null; chunk = this.#take()) {
        addTally(this.#tally, await this.#runOn(worker, chunk));
        this.#showProgress();
      }
      idle?.push(worker);
    } finally {
      if (!idle?.includes(worker)) await worker.terminate();
    }
  }

  #take(): SwarmChunk | null {
    const { firstSeed, seeds, minutes, choice = {}, scenario, failuresMax = 1 } = this.#options;
    const left = firstSeed + seeds - this.#nextSeed;
    const isTimeUp = minutes !== null && this.elapsedMs >= minutes * 60_000;
    if (left <= 0 || isTimeUp || this.#tally.failures.length >= failuresMax) return null;
    // A run costs far more than a message, and single seeds keep all threads busy to the end.
    return { firstSeed: this.#nextSeed++, seeds: 1, choice, scenario };
  }

  #runOn(worker: Worker, chunk: SwarmChunk): Promise<SwarmTally> {
    return new Promise((resolve, reject) => {
      worker.removeAllListeners();
      worker.once('message', resolve);
      worker.once('error', reject);
      worker.once('exit', (code) => reject(new Error(`a worker ended with code ${code}`)));
      worker.postMessage(chunk);
    });
  }

  #showProgress(): void {
    if (this.elapsedMs < this.#nextProgressMs) return;
    this.#nextProgressMs = this.elapsedMs + progressMs;
    this.#dependencies.onProgress?.(this.#tally, this.elapsedMs);
  }
}
