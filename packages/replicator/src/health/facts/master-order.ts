import type { MemberStatus } from '../../views/status.ts';

/** Since when each member is MASTER: by group, then by member. That tells a second MASTER from the last report of a dead one. */
export type MasterTimes = ReadonlyMap<string, ReadonlyMap<string, number>>;

export function masterTimes(
  before: MasterTimes,
  members: readonly MemberStatus[],
  nowMs: number,
): MasterTimes {
  const times = new Map<string, Map<string, number>>();
  for (const { id, vrrp = {} } of members) {
    for (const group of Object.keys(vrrp).filter((name) => vrrp[name] === 'MASTER')) {
      const masters = times.get(group) ?? new Map<string, number>();
      times.set(group, masters.set(id, before.get(group)?.get(id) ?? nowMs));
    }
  }
  return times;
}

/** The VRRP state of a MASTER is unknown if there was no contact with it since another member became MASTER. */
export function withoutReplaced(
  times: MasterTimes,
  members: readonly MemberStatus[],
  nowMs: number,
): MemberStatus[] {
  return members.map((member) => {
    const vrrp = { ...member.vrrp };
    for (const [group, masters] of times) {
      const sinceMs = masters.get(member.id);
      if (sinceMs === undefined) continue;
      const knownAtMs = Math.max(sinceMs, nowMs - (member.lastContactMs ?? 0));
      if (knownAtMs < Math.max(...masters.values())) vrrp[group] = 'UNKNOWN';
    }
    return { ...member, vrrp };
  });
}
