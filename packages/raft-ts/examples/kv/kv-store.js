/**
 * What a log entry says.
 *
 * @typedef {{ type: 'put', key: string, value: string }} Put
 * @typedef {{ type: 'cas', key: string, expect: string | null, value: string }} CompareAndSet `null` expects no value.
 * @typedef {Put | CompareAndSet} Command
 */

/**
 * What a command did: whether it wrote, and what it found in its place.
 *
 * @typedef {{ written: boolean, found: string | null }} Outcome
 */

/** The replicated state: every member applies the same commands in the same order, so all hold the same values. */
export class KvStore {
  /** @type {Map<string, string>} */
  values = new Map();

  /** @param {string} key */
  get(key) {
    return this.values.get(key) ?? null;
  }

  /**
   * Deterministic: the outcome depends on the command and the values only. No clock, no randomness, no I/O.
   *
   * @param {Command} command
   * @returns {Outcome}
   */
  apply(command) {
    const found = this.get(command.key);
    const written = command.type === 'put' || command.expect === found;
    if (written) this.values.set(command.key, command.value);
    return { written, found };
  }
}
