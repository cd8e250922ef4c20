/** The server may answer the deleted flow of a clash for so long. */
const blockedMs = 5_000;
const blockedMax = 4_096;

/** The reply tuples that two flows have just had. Nobody knows whose packets these are, so they are dropped. */
export class ClashedTuples {
  readonly #untilMs = new Map<string, number>();

  add(name: string, nowMs: number): void {
    this.#untilMs.delete(name);
    this.#untilMs.set(name, nowMs + blockedMs);
    if (this.#untilMs.size > blockedMax) this.#untilMs.delete(this.#untilMs.keys().next().value!);
  }

  has(name: string, nowMs: number): boolean {
    return (this.#untilMs.get(name) ?? nowMs) > nowMs;
  }
}
