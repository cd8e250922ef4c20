import type { SetStatus, SetVerification } from '@raftwall/replicator';
import type { PackedSets, SetBatch } from '@raftwall/replicator/sets';

export interface SetThreadOptions {
  readonly node: string;
  readonly kernelIncarnation: string;
  readonly positionsFile: string;
}

export interface SetFault {
  readonly code: 'set-missing' | 'set-unsupported' | 'set-incomplete';
  /** It follows the name of the set. */
  readonly text: string;
}

export interface SetReport extends Omit<SetStatus, 'error'> {
  readonly type: string;
  readonly fault: SetFault | null;
  /** It is being read for the first time, or many elements wait to be written. */
  readonly isLoading: boolean;
  /** Elements wait to be written. */
  readonly hasBacklog?: boolean;
  /** A script swaps this ipset, and a dump locks it. */
  readonly risksSwaps?: boolean | undefined;
}

export type SetCounts = Omit<SetVerification, 'node' | 'error'>;

export type ToSetThread =
  | { readonly kind: 'names'; readonly names: readonly string[] }
  | { readonly kind: 'clock'; readonly offsetMs: number }
  /** All members can read the sources of rows. */
  | { readonly kind: 'sources' }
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
  /** Dumps all sets, and waits until the changes are committed and written. */
  | { readonly kind: 'verify'; readonly timeoutMs: number }
  | { readonly kind: 'stop' };

export type FromSetThread =
  | { readonly kind: 'propose'; readonly batch: SetBatch }
  /** `index` is that of the last `table` or `applied`. */
  | { readonly kind: 'reports'; readonly reports: readonly SetReport[]; readonly index: number }
  | { readonly kind: 'verified'; readonly counts: readonly SetCounts[] };
