import { moveWaitSecondsMax } from '@raftwall/admin-api/client';
import { UsageError } from '../errors.ts';
import { durationSeconds } from '../times.ts';

/** The option `--wait` of `transfer`, `drain` and `drill`. */
export function waitSecondsOf(text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  const seconds = durationSeconds(text.trim()) ?? 0;
  if (seconds >= 1 && seconds <= moveWaitSecondsMax) return seconds;
  throw new UsageError(
    `--wait must be a duration from 1s to ${moveWaitSecondsMax}s, such as 30s, not ${JSON.stringify(text)}`,
  );
}
