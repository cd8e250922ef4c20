import type { Finding } from './finding.ts';

/** A finding may be repaired in a way that the inputs do not show. The pause doubles while it stays. */
const retryMsMin = 10_000;
const retryMsMax = 600_000;

/** Once a check passes, it runs again only when one of its inputs has changed. */
export class RepeatedCheck {
  #inputs: readonly unknown[] = [];
  #findings: readonly Finding[] = [];
  #dueMs = 0;
  #retryMs = retryMsMin;

  /** @param inputs They are compared by identity, and lists by that of their elements. */
  async findings(
    inputs: readonly unknown[],
    check: () => Promise<readonly Finding[]> | readonly Finding[],
  ): Promise<readonly Finding[]> {
    const isSame = inputs.every((input, at) => isSameInput(input, this.#inputs[at]));
    if (isSame && performance.now() < this.#dueMs) return this.#findings;
    this.#findings = (await check()).filter(({ severity }) => severity !== 'ok');
    this.#inputs = inputs;
    this.#retryMs = isSame ? Math.min(2 * this.#retryMs, retryMsMax) : retryMsMin;
    const isClean = this.#findings.every((it) => it.code === 'check-skipped');
    this.#dueMs = isClean ? Number.POSITIVE_INFINITY : performance.now() + this.#retryMs;
    return this.#findings;
  }
}

function isSameInput(now: unknown, before: unknown): boolean {
  if (!Array.isArray(now) || !Array.isArray(before)) return now === before;
  return now.length === before.length && now.every((it, at) => it === before[at]);
}
