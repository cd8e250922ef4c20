/** `raftwall up` extends its turn more often than this. One that was killed loses it. */
const leaseMs = 30_000;

/** This member's part of the lock by which `raftwall up` restarts or edits one firewall at a time. */
export class Turn {
  #holder: string | null = null;
  #untilMs = 0;

  /** @returns The member that has the turn afterwards. */
  request(id: string, isWanted: boolean, nowMs: number = performance.now()): string | null {
    const isTaken = this.#holder !== null && this.#holder !== id && nowMs < this.#untilMs;
    if (!isTaken) [this.#holder, this.#untilMs] = [isWanted ? id : null, nowMs + leaseMs];
    return this.#holder;
  }
}
