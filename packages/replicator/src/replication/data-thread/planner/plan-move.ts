import { Protocol } from '@raftwall/netlink/constants';
import { sameReply } from '../../flows/flow-place.ts';
import { isClosingTcp } from '../../flows/flow-progress.ts';
import { checksWindows, hasUnacknowledgedData } from '../../flows/tcp-tracking.ts';
import { graceSeconds, isEstablishedTcp } from '../../kernel/entry-timeouts.ts';
import { type Decision, lookUp, nothing, take } from './decision.ts';
import { type Found, Reason, type Role, type Wanted } from './plan-facts.ts';

const liberal: Decision = { ...nothing, setsLiberal: true };

/**
 * Plans the write for a row, a committed flow, whose packets move to or from this firewall. The entry's state stays. Only its timeout or
 * its TCP window check changes.
 */
export function planMove(
  { reason, flow, record }: Wanted,
  found: Found | null,
  role: Role,
): Decision {
  const { timeouts, mode } = role;
  if (reason === Reason.movedAway && flow.protocol !== Protocol.tcp) return nothing;
  // `be_liberal` is set without a look-up, unless this firewall forwards and has lost events. In that case the entry may be of the tuple's
  // next connection. The only sign of that is that the entry lacks `be_liberal`, so the flag must not be set blindly.
  if (reason === Reason.movedAway && (role.events === 'complete' || !role.forwards)) return liberal;
  if (found === null) return lookUp;
  const entry = found.same;
  if (entry === null || !sameReply(entry, flow) || record?.isLogged === false) return nothing;
  if (reason === Reason.movedAway) return isClosingTcp(flow) ? nothing : liberal;
  if (mode === 'standby' || timeouts.isFixed(entry)) return nothing;
  if (reason === Reason.expiring) return take('renew', entry.timeoutSeconds + graceSeconds);
  // Packets may have ended the handshake, or begun the close, since the row was read.
  const isAhead = isEstablishedTcp(entry) || (isClosingTcp(entry) && !timeouts.isExtended(entry));
  // A kernel that has missed an acknowledgement would keep giving the entry the short timeout for unacknowledged data. The message that
  // sets `be_liberal` also clears the entry's flag for unacknowledged data.
  const setsLiberal = hasUnacknowledgedData(entry) && !checksWindows(entry);
  return {
    ...take('renew', timeouts.rearmedEntrySeconds(isAhead ? entry : flow, entry)),
    setsLiberal,
  };
}
