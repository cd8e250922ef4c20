/** The number of slots in each of the data thread's hash tables. Each is a power of two. */
export interface CacheSizes {
  readonly commits: number;
  readonly newEntries: number;
  readonly pendingRecords: number;
}

/** The parameters that the test simulator varies from run to run. The daemon uses `defaultSetup`. */
export interface DataSetup {
  readonly cacheSizes: CacheSizes;
  /** Uniform in [0, 1). */
  readonly random: () => number;
}

export const defaultSetup: DataSetup = {
  cacheSizes: { commits: 1 << 17, newEntries: 1 << 18, pendingRecords: 1 << 15 },
  random: Math.random,
};
