import type { MemberStatus } from '../../views/status.ts';

/** Notes since when each member is MASTER, to tell a second MASTER from the last report of a dead one. */
export class MasterOrder {
  /** By group, then by member. */
  #sinceMs = new Map<string, Map<string, number>>();

  /** The VRRP state of a MASTER is unknown if there was no contact with it since another member became MASTER. */
  withoutReplaced(members: readonly MemberStatus[], nowMs: number): MemberStatus[] {
    const before = this.#sinceMs;
    this.#sinceMs = new Map();
    for (const { id, vrrp = {} } of members) {
      for (const group of Object.keys(vrrp).filter((name) => vrrp[name] === 'MASTER')) {
        const masters = this.#sinceMs.get(group) ?? new Map<string, number>();
        this.#sinceMs.set(group, masters.set(id, before.get(group)?.get(id) ?? nowMs));
      }
    }
    return members.map((member) => {
      const vrrp = { ...member.vrrp };
      for (const [group, masters] of this.#sinceMs) {
        const sinceMs = masters.get(member.id);
        if (sinceMs === undefined) continue;
        const knownAtMs = Math.max(sinceMs, nowMs - (member.lastContactMs ?? 0));
        if (knownAtMs < Math.max(...masters.values())) vrrp[group] = 'UNKNOWN';
      }
      return { ...member, vrrp };
    });
  }
}
