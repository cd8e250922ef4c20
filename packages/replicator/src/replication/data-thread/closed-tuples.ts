const places = 1 << 16;

/**
 * Remembers when packets last closed a TCP connection in this kernel, by the hash of its key. A firewall that has missed the close may
 * still send the connection as open when this node has no other trace of it, and the connection's entry must not be created again. A newer
 * close overwrites an older one in the same slot.
 */
export class ClosedTuples {
  /** Two numbers for each slot: the key's hash, and the time of the close. */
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
