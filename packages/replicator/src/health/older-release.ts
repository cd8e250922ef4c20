import { previousFeatureLevel } from '../cluster/log/feature-level.ts';
import { noDowngrade } from './registry/shared-remedies.ts';
import { decodeReport } from './report.ts';

/** Each release raises `max` by one, and sets `min` to the level of its predecessor. So the handshake refuses all older releases. */
export const handshakeLevels = { min: 4, max: 5 } as const;

/**
 * Why a member of the previous release is refused, for its own log and status; null if it is not.
 *
 * @param featureLevel of the log. Above its own, the previous release would start, and apply the entries differently.
 */
export function refusalOfReport(
  member: string,
  note: Uint8Array,
  featureLevel: number,
): string | null {
  if (featureLevel <= previousFeatureLevel) return null;
  const version = decodeReport(member, note)?.report.version;
  return version === undefined ? null : `${member} runs ${version}, but ${noDowngrade}`;
}
