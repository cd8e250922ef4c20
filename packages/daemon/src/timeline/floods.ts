import { randomBytes } from 'node:crypto';
import type { StoredEvent } from './stored-event.ts';

const periodMs = 3_600_000;
const listedMax = 20;
/** Beyond these, all new topics of a kind count as one. */
const topicsMax = 1_000;

/** Gives new events their ids. From the 20th event of a topic in an hour, each takes the place of the one before. */
export class Floods {
  /** By kind and topic, the oldest first. */
  readonly #periods = new Map<string, { sinceMs: number; count: number; id: string }>();

  admit(kind: string, topic: string): Pick<StoredEvent, 'id' | 'repeats'> {
    const nowMs = performance.now();
    for (const [key, { sinceMs }] of this.#periods) {
      if (nowMs - sinceMs < periodMs) break;
      this.#periods.delete(key);
    }
    const key = this.#periods.size < topicsMax ? `${kind} ${topic}` : kind;
    const period = this.#periods.get(key) ?? { sinceMs: nowMs, count: 0, id: '' };
    this.#periods.set(key, period);
    period.count += 1;
    if (period.count > listedMax) return { id: period.id, repeats: period.count - listedMax };
    period.id = randomBytes(6).toString('base64url');
    return { id: period.id };
  }
}
