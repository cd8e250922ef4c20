const places = 1 << 16;

/**
 * When packets last closed a TCP connection in this kernel, by the hash of its key. A firewall that has missed the close may offer
 * the connection after its record and its row are gone. A newer close overwrites an older one that has the same place.
 */
export class ClosedTuples {
  /** For each place: the hash, and the time. */
  readonly #numbers = new Float64Array(2 * places);

  note(hash: number, atMs: number): void {
    const at = 2 * (hash & (places - 1));
    this.#numbers[at] = hash;
    this.#numbers[at + 1] = atMs;
  }

  hasClosedSince(hash: number, sinceMs: number): boolean {
    const at = 2 * (hash & (places - 1));
    return this.#numbers[at] === hash && this.#numbers[at + 1]! > sinceMs;
  }
}
