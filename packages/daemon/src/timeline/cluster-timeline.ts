import type { Timeline, TimelineMember, TimelineQuery } from '@raftwall/admin-api';
import { durationText } from '@raftwall/admin-api/client';
import { formats, type PeerCalls, topic } from '@raftwall/replicator';
import type { EventStore } from './event-store.ts';
import { mergeEvents, noticeMs } from './merge.ts';
import { endMsOf, isStoredEvent, isTime, type StoredEvent } from './stored-event.ts';

interface ClusterTimelineDependencies {
  readonly store: Pick<EventStore, 'node' | 'recent' | 'warnings'>;
  readonly calls: PeerCalls;
  readonly members: () => readonly string[];
  readonly wallClockMs: () => number;
}

/** One member's newest events in a period. */
interface Page {
  readonly events: readonly StoredEvent[];
  /** The time of the newest event that did not fit; null if all did. */
  readonly cutAtMs: number | null;
  readonly warnings: readonly string[];
}

type Answer = Page & Pick<TimelineMember, 'id' | 'state'> & { readonly clockOffsetMs: number };

/** A member's wall clock. */
export const timelineClock = topic('timeline-clock', formats.none, formats.number);

/** The times are by the clock of the asked member. */
export const timelinePage = topic<[sinceMs: number, untilMs: number, limit: number], Page>(
  'timeline',
  formats.words(formats.number),
  { encode: JSON.stringify, decode: decodePage },
);

const answerMs = 1_500;
/** A page shares the member link with the flows. */
const pageBytesMax = 256 * 1024;
/** Some events at the end of a page turn out to be duplicates. */
const spareEvents = 20;
/** A smaller offset is not corrected, so that members with NTP all show the same times. */
const offsetStepMs = 100;
const warnedOffsetMs = 2_000;

/** Reads the events of all members over the member links, which needs no quorum. */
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
    // Before the end of a full page, the list would lack that member's events.
    const cutAtMs = Math.max(
      ...answers.flatMap((it) => (it.cutAtMs === null ? [] : it.cutAtMs - it.clockOffsetMs)),
    );
    const sinceMs = Math.max(query.sinceMs, cutAtMs);
    const events = mergeEvents(answers).filter(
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

  /** It includes the problems that began earlier, so that another member's later view of one is not taken for a new problem. */
  #page({ sinceMs, untilMs, limit }: Required<TimelineQuery>): Page {
    const { store } = this.#dependencies;
    const matching = store
      .recent()
      .filter((it) => it.atMs <= untilMs && endMsOf(it) + noticeMs >= sinceMs)
      .sort((a, b) => a.atMs - b.atMs);
    const events: StoredEvent[] = [];
    for (let bytes = 0; bytes < pageBytesMax && events.length < limit + spareEvents; ) {
      const event = matching.pop();
      if (event === undefined) break;
      events.push(event);
      bytes += Buffer.byteLength(JSON.stringify(event));
    }
    return {
      events: events.reverse(),
      cutAtMs: matching.at(-1)?.atMs ?? null,
      warnings: store.warnings,
    };
  }

  async #ask(id: string, query: Required<TimelineQuery>): Promise<Answer> {
    const { store, calls, wallClockMs } = this.#dependencies;
    const none = { id, clockOffsetMs: 0, events: [], cutAtMs: null, warnings: [] };
    if (id === store.node) return { ...none, state: 'answered', ...this.#page(query) };
    const askedAtMs = wallClockMs();
    const options = { timeoutMs: answerMs };
    const clockMs = await calls.ask(id, timelineClock, undefined, options);
    if (!isTime(clockMs)) return { ...none, state: 'unreachable' };
    const clockOffsetMs = offsetOf(clockMs, askedAtMs, wallClockMs());
    const [sinceMs, untilMs] = [query.sinceMs + clockOffsetMs, query.untilMs + clockOffsetMs];
    const page = await calls.ask(id, timelinePage, [sinceMs, untilMs, query.limit], options);
    if (page === null) return { ...none, state: 'unreachable' };
    return { id, state: 'answered', clockOffsetMs, ...page };
  }
}

/** A reading between the question and the answer shows no offset, however slow the answer was. */
function offsetOf(readMs: number, askedAtMs: number, answeredAtMs: number): number {
  const nearestMs = Math.min(Math.max(readMs, askedAtMs), answeredAtMs);
  return Math.round((readMs - nearestMs) / offsetStepMs) * offsetStepMs || 0;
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
  if (state === 'unreachable') return [`${id} did not answer, so its own events are missing.`];
  if (Math.abs(clockOffsetMs) < warnedOffsetMs) return warnings;
  const offset = `${durationText(Math.abs(clockOffsetMs))} ${clockOffsetMs > 0 ? 'ahead of' : 'behind'}`;
  return [
    ...warnings,
    `The clock of ${id} is ${offset} that of ${node}. The times are by the clock of ${node}.`,
  ];
}
