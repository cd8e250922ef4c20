/** Keys and values are the kernel's bytes, as Latin-1 strings. Times are those of `performance.now()`. */
export interface KernelElement {
  readonly value: string;
  /** Infinite for a permanent element. */
  readonly expiresMs: number;
  readonly timeoutMs: number;
  /** How far `expiresMs` may be off. */
  readonly errorMs: number;
  /** Of nftables: one bit each for `counter` and `last`. undefined if that is not known. */
  readonly statements?: number | undefined;
  /** Those statements with this kernel's counts. */
  readonly state?: string | undefined;
}

export interface SetFacts {
  /** For operators, and equal for sets that can share elements. */
  readonly type: string;
  /** Changes when the set is created again; empty if the kernel does not show that. */
  readonly instance: string;
  /** Why its elements cannot be copied. */
  readonly unsupported: string | null;
  /** Whether elements change without events. */
  readonly needsPolling: boolean;
  /** Whether a new instance may have come by `ipset swap`: the ipset is in use, as it was at the last check. */
  readonly mayBeSwapped: boolean;
  /** Only of an ipset. It is in use if a rule or a list refers to it, and then cannot be destroyed. */
  readonly ipset?: {
    readonly size: number;
    readonly isUsed: boolean;
    readonly hasTimeouts: boolean;
  };
  /** Whether the kernel refuses `ipset swap` and `ipset destroy` during a dump. */
  readonly isLockedByDump?: boolean;
  /** Whether a core forwards no packet while it writes a page of a dump. That takes longer with each page, as the kernel skips the earlier ones. */
  readonly isDumpBlocking?: boolean;
  /** A script seems to have flushed the ipset, and to be filling it. Its `ipset add` would fail on an element that is written meanwhile. */
  readonly isRefilling?: boolean;
}

export interface ElementWrite {
  readonly key: string;
  /** null deletes it. */
  readonly element: Omit<KernelElement, 'errorMs'> | null;
  /** A guess, which saves a transaction. */
  readonly isPresent: boolean;
}

export type ElementVisitor = (element: KernelElement, key: string) => void;

export const elementWritesMax = 500;

/** A named set of nftables, or an ipset. All methods block, and throw `NetlinkError`. The others use the facts of the last `describe`. */
export interface KernelSet {
  /** The error of a written timeout. */
  readonly roundingMs: number;
  /** @returns null if there is no such set */
  describe(): SetFacts | null;
  /** Yields after each page, and must be run to its end. The other methods work meanwhile. @returns false if the set is larger */
  dump(elementsMax: number, visit: ElementVisitor): Generator<void, boolean>;
  /** A dump can skip elements while others come and go. @returns those of the keys that the set really lacks */
  confirmAbsent(keys: readonly string[]): readonly string[];
  /** At most `elementWritesMax`. @returns the errno by key, for those that failed */
  write(writes: readonly ElementWrite[]): ReadonlyMap<string, number>;
  /** Those of the keys whose ranges the kernel refuses beside the others. */
  conflicting?(keys: readonly string[], others: readonly string[]): readonly string[];
  /** By key: the parts of its range that the kernel takes beside the others. */
  remainders?(
    keys: readonly string[],
    others: readonly string[],
  ): ReadonlyMap<string, readonly string[]>;
  /** false while a dump could make another program's command fail. */
  mayDump?(): boolean;
  close(): void;
}
