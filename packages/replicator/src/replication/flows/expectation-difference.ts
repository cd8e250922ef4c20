import { isDeepStrictEqual } from 'node:util';
import type { ExpectationFields } from '@raftwall/flow-table';
import { ExpectationFlag } from '@raftwall/netlink/constants';

/** How a kernel's expectation differs from its row, the committed expectation. `longer` and `shorter` concern only the remaining time. */
export type ExpectationDifference = 'missing' | 'extra' | 'different' | 'longer' | 'shorter';

/** Timeouts that differ by no more than this count as equal. They are whole seconds, and commits and dumps take time. */
const toleranceSeconds = 5;

/** @param row its timeout must be the time that remains now, and not the time at its commit */
export function expectationDifference(
  row: ExpectationFields | undefined,
  entry: ExpectationFields | undefined,
): ExpectationDifference | null {
  if (row === undefined) return 'extra';
  if (entry === undefined) return 'missing';
  if (!isDeepStrictEqual(effectOf(row), effectOf(entry))) return 'different';
  const gainedSeconds = entry.timeoutSeconds - row.timeoutSeconds;
  if (Math.abs(gainedSeconds) <= toleranceSeconds || isInactive(row)) return null;
  return gainedSeconds > 0 ? 'longer' : 'shorter';
}

/** Whether the kernel may lack the expectation only because it has expired. Some kernels send the event of an expiry much later. */
export function mayHaveExpired(row: ExpectationFields): boolean {
  return row.timeoutSeconds <= toleranceSeconds;
}

export function isInactive({ flags }: ExpectationFields): boolean {
  return (flags & ExpectationFlag.inactive) !== 0;
}

export function isPermanent({ flags }: ExpectationFields): boolean {
  return (flags & ExpectationFlag.permanent) !== 0;
}

/** The fields to compare: all but key, timeout and helper. The helper belongs to the master flow, so the comparison of flows covers it. */
function effectOf(it: ExpectationFields): readonly unknown[] {
  const nat = it.natDirection < 0 ? [] : [it.natDirection, it.natSource, it.natL4];
  const mask = [it.maskSource, it.maskDestination, it.maskL4];
  return [isPermanent(it), isInactive(it), it.policy, it.nextHelper, ...mask, ...nat];
}
