import type { FlowFields } from '@raftwall/flow-table';
import type { SessionCounts } from './session-history.ts';

/** Only the kernel's own entries have the ids by which nftables counts. */
export type IdentifiedEntry = FlowFields & { readonly id: number };

/** Visits each conntrack entry. The entry is reused. */
export type EntryScan = (visit: (entry: IdentifiedEntry) => void) => Promise<void>;

/** Counts the packets of some sessions in this kernel, by conntrack id. Each method rejects if the rules do not load. */
export interface SessionCounter {
  /** Counts some sessions of each interface. */
  sample(): Promise<void>;
  /** Counts these sessions instead. */
  watch(ids: readonly number[]): Promise<void>;
  watchAlso(ids: readonly number[]): Promise<void>;
  /** A session without packets is absent. */
  read(): Promise<ReadonlyMap<number, SessionCounts>>;
  remove(): Promise<void>;
}

/** Finds the ids of conntrack entries by their tuples. */
export interface EntryLookup {
  /** One call at a time. @returns null for a flow that the kernel has not reported */
  idsOf(flows: readonly FlowFields[]): Promise<(number | null)[]>;
  stop(): Promise<void>;
}

/** What a drill needs of a firewall's kernel. */
export interface DrillKernel {
  readonly scan: EntryScan;
  newCounter(): Promise<SessionCounter>;
  /** The caller stops it. */
  newLookup(): EntryLookup;
}
