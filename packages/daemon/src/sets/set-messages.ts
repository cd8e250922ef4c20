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

export type SetCounts = Omit<SetVerification, 'node' | 'error'>;

export type ToSetThread =
  | { readonly kind: 'names'; readonly names: readonly string[] }
  /** See `SetOrigin.expectCarried`. */
  | { readonly kind: 'carried'; readonly name: string; readonly starts: readonly string[] }
  | { readonly kind: 'clock'; readonly offsetMs: number }
  | { readonly kind: 'quorum'; readonly hasQuorum: boolean }
  /** Of the cluster. It decides what a batch may have. */
  | { readonly kind: 'level'; readonly featureLevel: number }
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
