import { commonFeatureLevel } from '../log/feature-level.ts';
import { noDowngrade, previousRelease, upgradeSteps } from './registry/shared-remedies.ts';
import { decodeReport } from './report.ts';

/**
 * Releases 0.3.0 to 0.5.0 have level 3 in the handshake, so only their reports tell them apart. From 0.6.0 on, each release raises
 * `max` by one, and sets `min` to the level of its predecessor.
 */
export const handshakeLevels = { min: 3, max: 4 } as const;

const refusedVersions = /^0\.[34]\./;

/**
 * Why a member of level 3 is refused, for its own log and status; null if it is not.
 *
 * @param featureLevel of the log. Above its own, the previous release would start, and apply the entries differently.
 */
export function refusalOfReport(
  member: string,
  note: Uint8Array,
  featureLevel: number,
): string | null {
  const version = decodeReport(member, note)?.report.version;
  if (version === undefined) return null;
  if (featureLevel > commonFeatureLevel) return `${member} runs ${version}, but ${noDowngrade}`;
  if (!refusedVersions.test(version)) return null;
  return `${member} runs ${version}, but ${previousRelease} or later is needed: ${upgradeSteps}`;
}
