import { listText } from '../../base/wording.ts';
import type { Problem } from '../../views/health.ts';
import type { BareStatus } from '../../views/status.ts';
import { isSilent } from '../facts/quorum.ts';
import { rowOf } from '../registry/problems.ts';
import { type GroupTraffic, survivalText } from '../summary.ts';

/** Why a failure now may lose sessions, as a sentence. VRRP may choose any standby, so each one needs a fresh proof. */
export function riskOf(
  groups: readonly GroupTraffic[],
  status: BareStatus,
  problems: readonly Problem[],
): string | null {
  const { quorum, members, coverage } = status;
  if (!quorum) return 'This node has no quorum, so new sessions are not replicated to or from it.';
  if (groups.some(({ carriers }) => carriers.length > 1)) {
    return 'Sessions are at risk: this is a split brain.';
  }
  if (groups.some(({ active, carriers }) => active === null || carriers[0] !== active)) {
    return 'New sessions are not being replicated.';
  }
  if (groups.some(({ standbys }) => standbys.length === 0)) {
    return 'Sessions would not survive a failure now.';
  }
  if (groups.some((it) => it.isHandingOver))
    return 'A failure during the hand-over may lose sessions.';
  const risks = problems.filter((it) => rowOf(it).risksSessions);
  const found = risks.filter((it) => !rowOf(it).isAwaited);
  if (found.some(({ code }) => code !== 'flows-not-replicated'))
    return 'A failure now may lose sessions.';
  const unproven = members
    .filter(({ id }) => groups.some(({ standbys }) => standbys.includes(id)))
    .filter((it) => it.proof?.state !== 'fresh' || isSilent(it))
    .map(({ id }) => id);
  if (unproven.length > 0) return `Replication to ${listText(unproven)} is not proven.`;
  const rivals = [...new Set(groups.flatMap((it) => it.rivals ?? []))];
  if (rivals.length > 0)
    return `For a few seconds, VRRP may still give the VIPs to ${listText(rivals)}.`;
  if (risks.length > found.length || !coverage)
    return 'It is not known yet whether sessions are protected.';
  return found.length > 0 ? survivalText(groups, status) : null;
}
