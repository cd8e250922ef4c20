import type { SetVerification } from '@raftwall/replicator';
import type { PackedSets, SetBatch } from '@raftwall/replicator/sets';
import type { SetReport } from '../health/sets/set-report.ts';

export interface SetThreadOptions {
  readonly node: string;
  readonly kernelIncarnation: string;
  readonly positionsFile: string;
  readonly changesFile: string;
  /** The path of the network namespace, if that is not the thread's. */
  readonly namespace?: string;
}

/** raftwalld is about to load a set again. An element is named by its key, or by the start of its range. */
export interface OwnLoad {
  /** The run-time elements that the load brings along. */
  readonly carried: readonly string[];
  /** Those of them that an unconfirmed change had removed. */
  readonly restored: readonly string[];
  /** Those that the ruleset before it has declared. */
  readonly declaredBefore: readonly string[];
}

export type SetCounts = Omit<SetVerification, 'node' | 'error'>;

export type ToSetThread =
  | { readonly kind: 'names'; readonly names: readonly string[] }
  | { readonly kind: 'own-load'; readonly name: string; readonly load: OwnLoad }
  | { readonly kind: 'clock'; readonly offsetMs: number }
  | { readonly kind: 'quorum'; readonly hasQuorum: boolean }
  /** Unless the node has caught up with the log, the table and the clock are only its own, and local changes wait. */
  | {
      readonly kind: 'table';
      readonly table: PackedSets;
      readonly index: number;
      readonly isStored?: boolean;
    }
  | {
      readonly kind: 'applied';
      readonly batch: SetBatch;
      readonly index: number;
      readonly members: readonly string[];
    }
  /** Dumps all sets. With a quorum, it waits until the changes are committed and written. */
  | { readonly kind: 'verify'; readonly timeoutMs: number }
  | { readonly kind: 'stop' };

export type FromSetThread =
  | { readonly kind: 'propose'; readonly batch: SetBatch }
  | { readonly kind: 'warning'; readonly message: string }
  /** `index` is that of the last `table` or `applied`. */
  | { readonly kind: 'reports'; readonly reports: readonly SetReport[]; readonly index: number }
  | { readonly kind: 'verified'; readonly counts: readonly SetCounts[] };
