import type { Problem } from '../../views/health.ts';
import type { BareStatus, GroupStatus } from '../../views/status.ts';
import type { Report } from '../report.ts';
import { isSilent } from './quorum.ts';

/** With one of these, the VRRP state that this node knows may be stale. */
const staleStateCodes = ['keepalived-stopped', 'keepalived-hung', 'fifo-unused'];

/** Whether this node's keepalived is known to be BACKUP for a group. @param own This node's report. */
export function isBackup(local: GroupStatus['local'], own: Report | null | undefined): boolean {
  const isStale = own?.problems.some(({ code }) => staleStateCodes.includes(code));
  return local?.vrrp?.state === 'BACKUP' && !isStale;
}

/**
 * keepalived stays BACKUP only while it receives the adverts of a MASTER. If no reachable firewall is MASTER, a lost one must be.
 * That is wrong for three adverts after a MASTER has died, so every text that uses it says "while keepalived stays BACKUP".
 *
 * @returns the lost firewalls, one of which is that MASTER
 */
export function hiddenMastersOf(
  { name, local }: GroupStatus,
  { node, members }: BareStatus,
  reports: ReadonlyMap<string, Report>,
): string[] {
  if (!isBackup(local, reports.get(node))) return [];
  const others = members.filter(({ id, witness }) => id !== node && !witness);
  const lost = others.filter((it) => !it.reachable || isSilent(it));
  const hasMaster = others.some((it) => !lost.includes(it) && it.vrrp?.[name] === 'MASTER');
  return hasMaster ? [] : lost.map(({ id }) => id);
}

/** Blames the link, if the silent member is the only firewall that can be MASTER. */
export function withLinkAsCause(connection: Problem, masters: readonly string[]): Problem {
  const { code, reason, member } = connection;
  const isMaster = masters.length === 1 && masters[0] === member;
  if (code !== 'member-unreachable' || reason !== 'silent' || !isMaster) return connection;
  return {
    ...connection,
    cause: `While keepalived stays BACKUP here, it receives the adverts of ${member}. Then ${member} is up, and the member link is down or blocked, or its raftwalld hangs.`,
    remedy: `Check the cable, the switch and the interfaces of the member link, and that both firewalls accept TCP to the member port. Then check raftwalld on ${member}.`,
  };
}
