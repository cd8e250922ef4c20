import type { Timeline, TimelineMember, TimelineQuery } from '@raftwall/admin-api';
import { durationText } from '@raftwall/admin-api/client';
import { formats, type PeerCalls, topic } from '@raftwall/replicator';
import { answerMs, askClockOffset, timelineClock } from './clock-offset.ts';
import type { EventStore } from './event-store.ts';
import { mergeEvents } from './merge.ts';
import { type EventPage, newestOf, notableOffsetMs, withCopies } from './pages.ts';
import { isStoredEvent, isTime } from './stored-event.ts';

interface ClusterTimelineDependencies {
  readonly store: Pick<EventStore, 'node' | 'recent' | 'copies' | 'warnings'>;
  readonly calls: PeerCalls;
  readonly members: () => readonly string[];
  readonly wallClockMs: () => number;
}

interface Page extends EventPage {
  readonly warnings: readonly string[];
}

type Answer = Page & Pick<TimelineMember, 'id' | 'state'> & { readonly clockOffsetMs: number };

/** The times are by the clock of the asked member. */
export const timelinePage = topic<[sinceMs: number, untilMs: number, limit: number], Page>(
  'timeline',
  formats.words(formats.number),
  { encode: JSON.stringify, decode: decodePage },
);

/** Reads the events of all members over the member links, which needs no quorum. This node's copies fill the gaps. */
export class ClusterTimeline {
  readonly #dependencies: ClusterTimelineDependencies;

  constructor(dependencies: ClusterTimelineDependencies) {
    this.#dependencies = dependencies;
    dependencies.calls.serve(timelineClock, () => dependencies.wallClockMs());
    dependencies.calls.serve(timelinePage, ([sinceMs, untilMs, limit]) =>
      this.#page({ sinceMs, untilMs, limit }),
    );
  }

  async read(query: Required<TimelineQuery>): Promise<Timeline> {
    const { store, members } = this.#dependencies;
    const ids = [...new Set([store.node, ...members()])].sort();
    const answers = await Promise.all(ids.map((id) => this.#ask(id, query)));
    const pages = withCopies(answers, store.recent(), store.copies(), query);
    // Before the end of a full page, the list would lack that member's events.
    const cutAtMs = Math.max(
      ...pages.flatMap((it) => (it.cutAtMs === null ? [] : it.cutAtMs - it.clockOffsetMs)),
    );
    const sinceMs = Math.max(query.sinceMs, cutAtMs);
    const events = mergeEvents(pages).filter(
      ({ atMs }) => sinceMs <= atMs && atMs <= query.untilMs,
    );
    return {
      events: events.slice(-query.limit),
      truncated: events.length > query.limit || cutAtMs >= query.sinceMs,
      members: answers.map(({ id, state, clockOffsetMs }) => ({
        id,
        state,
        clockOffsetMs: state === 'answered' ? clockOffsetMs : null,
      })),
      warnings: answers.flatMap((it) => warningsOf(it, store.node)),
    };
  }

  #page(query: Required<TimelineQuery>): Page {
    const { store } = this.#dependencies;
    return { ...newestOf(store.recent(), query), warnings: store.warnings };
  }

  async #ask(id: string, query: Required<TimelineQuery>): Promise<Answer> {
    const { store, calls, wallClockMs } = this.#dependencies;
    const none = { id, clockOffsetMs: 0, events: [], cutAtMs: null, warnings: [] };
    if (id === store.node) return { ...none, state: 'answered', ...this.#page(query) };
    const clockOffsetMs = await askClockOffset(calls, id, wallClockMs);
    if (clockOffsetMs === null) return { ...none, state: 'unreachable' };
    const options = { timeoutMs: answerMs };
    const [sinceMs, untilMs] = [query.sinceMs + clockOffsetMs, query.untilMs + clockOffsetMs];
    const page = await calls.ask(id, timelinePage, [sinceMs, untilMs, query.limit], options);
    if (page === null) return { ...none, state: 'unreachable' };
    return { id, state: 'answered', clockOffsetMs, ...page };
  }
}

function decodePage(text: string): Page {
  const { events, cutAtMs, warnings } = JSON.parse(text) as Page;
  return {
    events: events.filter(isStoredEvent),
    cutAtMs: isTime(cutAtMs) ? cutAtMs : null,
    warnings: warnings.map(String),
  };
}

function warningsOf(
  { id, state, clockOffsetMs, warnings }: Answer,
  node: string,
): readonly string[] {
  if (state === 'unreachable')
    return [`${id} did not answer, so its latest events may be missing.`];
  if (Math.abs(clockOffsetMs) < notableOffsetMs) return warnings;
  const offset = `${durationText(Math.abs(clockOffsetMs))} ${clockOffsetMs > 0 ? 'ahead of' : 'behind'}`;
  return [
    ...warnings,
    `The clock of ${id} is ${offset} that of ${node}. The times are by the clock of ${node}.`,
  ];
}
