import type { SetStatus } from '@raftwall/replicator';

export const swapRisk = 'is so large that the kernel refuses `ipset swap` during a poll';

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
  /** Why some uncommitted changes are not on the disk. */
  readonly unsaved?: string | undefined;
  /** The number of other firewalls' changes that have arrived since the set was filled without a quorum. */
  readonly lackedChanges?: number;
  /** A script swaps this ipset, and a dump locks it. */
  readonly risksSwaps?: boolean | undefined;
}
