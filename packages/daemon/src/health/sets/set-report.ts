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
  /** A script swaps this ipset, and a dump locks it. */
  readonly risksSwaps?: boolean | undefined;
}
