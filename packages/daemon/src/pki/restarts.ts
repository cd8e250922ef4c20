/** After this time, the member counts as one that is down for another reason. */
const keptMs = 3_600_000;
const membersMax = 64;

/** The members whose raftwalld `raftwall up` has begun to restart, and has not seen return. */
export class Restarts {
  readonly #startedMs = new Map<string, number>();

  /** @returns Those members afterwards. */
  note(id: string, isUnderWay: boolean, nowMs: number = performance.now()): readonly string[] {
    for (const [member, startedMs] of this.#startedMs)
      if (member === id || nowMs - startedMs >= keptMs) this.#startedMs.delete(member);
    if (isUnderWay && this.#startedMs.size < membersMax) this.#startedMs.set(id, nowMs);
    return [...this.#startedMs.keys()];
  }
}
