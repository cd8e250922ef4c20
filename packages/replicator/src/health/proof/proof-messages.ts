import { encodePeerMessage, type PeerMessage } from '../../cluster/calls/messages.ts';

/** The first byte of an answer. A byte for each flow of the request follows: 1 if the kernel has it. */
export const StandbyState = {
  ok: 0,
  refusing: 1,
  noEvents: 2,
  deleted: 3,
  behind: 4,
  changed: 5,
} as const;

export type ProofReason =
  | 'pending'
  | 'stale'
  | 'no-answer'
  | 'large-messages'
  | 'behind'
  | 'uncommitted'
  | 'no-events'
  | 'refusing'
  | 'foreign-writes'
  | 'missing'
  | 'kernel';

export interface ProofFailure {
  readonly reason: ProofReason;
  /** The end of a sentence. */
  readonly failure: string;
}

export const stateFailures: Readonly<Record<number, ProofFailure>> = {
  [StandbyState.refusing]: { reason: 'refusing', failure: 'its kernel refuses new entries' },
  [StandbyState.noEvents]: {
    reason: 'no-events',
    failure: 'its conntrack events are lost or late',
  },
  [StandbyState.deleted]: {
    reason: 'foreign-writes',
    failure: 'another program deletes its conntrack entries',
  },
  [StandbyState.changed]: {
    reason: 'foreign-writes',
    failure: 'another program has changed its conntrack entries',
  },
  [StandbyState.behind]: { reason: 'behind', failure: 'its kernel is seconds behind the log' },
};

/** A flow that takes longer counts as missing. */
export const proofDeadlineMs = 1_000;

/** More than two full TCP segments, so that a link that drops large packets cannot pass. */
const padding = new Uint8Array(3_072);

export function encodeProofMessage(
  message: Pick<PeerMessage, 'kind' | 'node' | 'id' | 'operations' | 'sequence'>,
): Uint8Array {
  return encodePeerMessage(message, padding);
}
