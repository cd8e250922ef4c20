import { formats, topic } from '../../cluster/calls/topic.ts';

/** Flows that one side lacks, has too many of, and has in another state. */
export interface Differences {
  readonly missing: number;
  readonly extra: number;
  readonly different: number;
  /** The first of these flows, for `decodeDifferences`. */
  readonly differences: Uint8Array;
}

/** A member's kernel against its own table. */
export interface KernelResult extends Differences {
  /** The log index of the barrier. */
  readonly index: number;
  /** `DigestSummary.ranges` of the member's table at the barrier, as little-endian bytes. */
  readonly ranges: Uint8Array;
}

/** Selects the rows of some key ranges that have not changed since the barrier. */
export interface RowsRequest {
  /** The bytes of `KeyRanges`. */
  readonly ranges: Uint8Array;
  readonly barrierIndex: number;
  /** The member first waits until it has applied this entry. */
  readonly afterIndex: number;
  /** 0 for the first page. */
  readonly cursor: number;
}

export interface RowsPage {
  /** From `packFlows`. */
  readonly rows: Uint8Array;
  /** Of the next page; negative after the last. */
  readonly cursor: number;
  /** The last entry that the member had applied when it read the page. */
  readonly index: number;
}

/** `request` names the barrier. With `repair`, the member resyncs its kernel first. */
export const verifyKernel = topic(
  'verify-kernel',
  formats.json<{ readonly request: string; readonly repair: boolean }>(),
  formats.packed<KernelResult>(),
);

export const verifyRows = topic(
  'verify-rows',
  formats.packed<RowsRequest>(),
  formats.packed<RowsPage>(),
);

/** The active node of each named flow proposes its own row again, or a delete. That changes nothing in a table that is right. */
export const verifyRepair = topic(
  'verify-repair',
  formats.packed<Differences['differences']>(),
  formats.json<true>(),
);
