import { alarmKey, type Problem } from '@raftwall/replicator';
import { rowOf } from '@raftwall/replicator/health';
import type { EventStore } from './event-store.ts';
import type { StoredEvent } from './stored-event.ts';

interface Raised {
  readonly atMs: number;
  /** This and the next are monotonic. */
  readonly sinceMs: number;
  /** It is recorded then, unless another problem explains it. */
  dueAtMs: number;
  wasEffect: boolean;
  problems: readonly Problem[];
  event: StoredEvent | null;
}

/** An effect may show just before its cause, and outlast it for some seconds. */
const waitMs = { forCause: 1_000, afterCause: 10_000 } as const;
const sampleMax = 3;

/** Records each problem that no other one explains, and later how long it has lasted. */
export class ProblemEvents {
  readonly #store: EventStore;
  /** By topic. */
  readonly #raised = new Map<string, Raised>();

  constructor(store: EventStore) {
    this.#store = store;
  }

  /** A run of the daemon has ended at that time, and its watch with it. */
  abandon(atMs: number): void {
    this.#raised.clear();
    for (const event of this.#store.ofKind('problem')) {
      if (event.lastedMs === undefined)
        this.#store.add({ ...event, kind: 'problem', lastedMs: Math.max(0, atMs - event.atMs) });
    }
  }

  /**
   * @param alarms raised, and not known to be resolved
   * @param shown those of the health, which has their causes
   */
  check(alarms: readonly Problem[], shown: readonly Problem[], nowMs: number): void {
    const topics = new Set(alarms.filter((it) => !rowOf(it).isUnlogged).map(topicOf));
    for (const topic of topics)
      this.#advance(
        topic,
        shown.filter((it) => topicOf(it) === topic),
        nowMs,
      );
    for (const [topic, raised] of this.#raised) {
      if (topics.has(topic)) continue;
      this.#raised.delete(topic);
      const event = raised.event ?? (raised.wasEffect ? null : this.#record(topic, raised));
      if (event === null) continue;
      const lastedMs = Math.round(nowMs - raised.sinceMs);
      const details = { ...event.details, resolvedAfterMs: lastedMs };
      this.#store.add({ ...event, kind: 'problem', lastedMs, details });
    }
  }

  #advance(topic: string, shown: readonly Problem[], nowMs: number): void {
    if (shown.length === 0) return;
    const raised = this.#raised.get(topic) ?? {
      atMs: Date.now(),
      sinceMs: nowMs,
      dueAtMs: nowMs + waitMs.forCause,
      wasEffect: false,
      problems: [],
      event: null,
    };
    this.#raised.set(topic, raised);
    raised.problems = shown.filter((it) => it.consequenceOf === undefined);
    if (raised.problems.length === 0) {
      raised.wasEffect = true;
      raised.dueAtMs = nowMs + waitMs.afterCause;
    } else if (nowMs >= raised.dueAtMs) raised.event ??= this.#record(topic, raised);
  }

  #record(topic: string, { atMs, problems }: Raised): StoredEvent {
    const { node } = this.#store;
    const { code, severity, member } = problems[0]!;
    const [message = '', ...more] = problems.map((it) => {
      // The reader may be on any member. A lost member's problem is in the words of the one that has lost it.
      const author = rowOf(it).isShared || topic.startsWith('not-ready') ? (member ?? node) : node;
      return it.message.replace(/\bthis node\b/gi, author);
    });
    const sample = more.slice(0, sampleMax);
    return this.#store.add({
      kind: 'problem',
      topic,
      atMs,
      node: member ?? node,
      severity,
      message,
      sample,
      details: { problem: code },
    });
  }
}

/** The same on all members. */
function topicOf(problem: Problem): string {
  return alarmKey(
    problem.code === 'member-not-ready' ? { ...problem, code: 'not-ready' } : problem,
  );
}
