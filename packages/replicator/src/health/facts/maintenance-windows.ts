import type { Plan } from './cluster-facts.ts';

/** The deadlines of the work that members have announced. Each stays while its member is down. */
export class MaintenanceWindows {
  /** By member. The times are monotonic. */
  readonly #endsMs = new Map<string, number>();

  /** @param remainingMs 0 ends it */
  set(member: string, remainingMs: number, nowMs: number): void {
    if (remainingMs > 0) this.#endsMs.set(member, nowMs + remainingMs);
    else this.#endsMs.delete(member);
  }

  /** 0 if there is none. */
  remainingMs(member: string, nowMs: number): number {
    return Math.max(0, (this.#endsMs.get(member) ?? nowMs) - nowMs);
  }

  plans(members: readonly { readonly id: string }[], nowMs: number): Plan[] {
    return members.flatMap(({ id }) => {
      const deadlineMs = this.#endsMs.get(id) ?? nowMs;
      return deadlineMs > nowMs ? { kind: 'maintenance', member: id, deadlineMs } : [];
    });
  }
}
