/** `raftwall` has the mode `async`, `gather` adds `capture.gatherMs: 10`, `release` is the last release, `conntrackd` has DisableExternalCache, `cache` is conntrackd with its external cache, and `none` has no daemon. */
export type Side = 'raftwall' | 'gather' | 'sync' | 'release' | 'conntrackd' | 'cache' | 'none';

/** The figures of one run, by the keys of the rows. */
export type Sample = Record<string, number>;

/** The runs of each side. Runs with the same index are a pair. */
export type Samples = Readonly<Partial<Record<Side, readonly Sample[]>>>;

/** The numbers that the command line can change. */
export type Setting = 'rate' | 'seconds' | 'flows' | 'warm-up';

export interface Options extends Readonly<Partial<Record<Setting, number>>> {
  readonly runs: number;
  readonly sides: readonly Side[];
  readonly cases: readonly string[];
  /** Print the CPU of each thread. */
  readonly threads: boolean;
  /** Directory for V8's CPU profiles. */
  readonly profile: string | null;
}

/** One line of the performance page. */
export interface Row {
  readonly key: string;
  /** With the unit. */
  readonly title: string;
  /** Default `raftwall`. */
  readonly side?: 'raftwall' | 'gather' | 'sync';
  /** Show the sum of all runs, because a median would hide a rare loss. */
  readonly isTotal?: boolean;
  /** Show the mean, because only some runs include periodic work. */
  readonly isMean?: boolean;
}

/** The rate for a benchmark's runs, and the figures that the search for it gave. */
export interface Found {
  readonly rate: number;
  readonly figures: Readonly<Partial<Record<Side, Sample>>>;
}

export interface Benchmark {
  readonly name: string;
  readonly title: string;
  readonly method: string;
  readonly rows: readonly Row[];
  readonly sides: readonly Side[];
  /** They run only if `--side` names them. */
  readonly optionalSides?: readonly Side[];
  /** The parts that `--case` can choose. */
  readonly cases?: readonly string[];
  readonly settings: readonly Setting[];
  /** Default 5. */
  readonly runs?: number;
  /** Flows that each kernel must hold, if they are many. */
  readonly flows?: number;
  /** Runs first, unless `--rate` is given. */
  findRate?(options: Options): Promise<Found>;
  /** One run, or all runs if they share a lab. */
  measure(side: Side, options: Options): Promise<Sample | Sample[]>;
}

export function isRaftwall(side: Side): boolean {
  return side === 'raftwall' || side === 'gather' || side === 'sync' || side === 'release';
}
