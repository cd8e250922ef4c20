import { RefusedError } from '@raftwall/admin-api/client';
import { element } from '../common/dom.ts';
import { clockText } from '../common/format.ts';
import { Place } from '../common/place.ts';
import type { Feed } from './feed.ts';
import { onTicks } from './ticks.ts';

/** The status is requested every second. */
const STATUS_AGE_MS_MAX = 3_000;
/** The status of a node that goes silent has been awaited for longer when it becomes stale. */
const STATUS_WAIT_MS_MAX = 1_500;
/** Many pages can search at once. A node that is busy for less than this is not reported. */
const BUSY_MS_MAX = 10_000;

/** The connection to the node. It is `connecting` while the status is old only because it was not requested, as in a hidden tab. */
export type Link =
  | { readonly kind: 'live' }
  | { readonly kind: 'connecting'; readonly answeredAtMs: number | null }
  | { readonly kind: 'lost'; readonly answeredAtMs: number | null; readonly reason: string | null };

/** What freshness depends on. */
type Source = Pick<Feed<unknown>, 'intervalMs' | 'answer' | 'failure' | 'waitedMs' | 'onChange'>;

/** A part of the page that has its own request. */
export interface Part {
  /** Gets the attribute `data-stale`. */
  readonly holder: HTMLElement;
  /** Shows that the part is loading or stale, and the last error. */
  readonly note: HTMLElement;
  /** Completes "Could not …". */
  readonly action: string;
  readonly ageMsMax: number;
  /** Begins the note, where two parts are shown as one. */
  readonly label?: string;
  /** While this is false, the part sends no request and has no note. Default: true. */
  readonly isUsed?: () => boolean;
  /** Whether newer data contradicts the answer, whatever its age. Default: false. */
  readonly isOutdated?: () => boolean;
}

interface Note {
  readonly state: string | null;
  readonly error: string | null;
}

/** Decides for every part of the page whether it is current. None is while the status is not. */
export class Freshness {
  readonly #status: Source;
  readonly #onLink: (link: Link) => void;
  readonly #checks: (() => void)[] = [];

  /** @param onLink called after each answer and failure, and several times a second */
  constructor(status: Source, onLink: (link: Link) => void, signal: AbortSignal) {
    this.#status = status;
    this.#onLink = onLink;
    status.onChange = () => this.#check();
    onTicks(() => this.#check(), signal);
    // The timers of a hidden tab run only once a minute.
    document.addEventListener('visibilitychange', () => this.#check(), { signal });
  }

  get isLive(): boolean {
    return isYounger(this.#status, STATUS_AGE_MS_MAX);
  }

  watch(source: Source, part: Part): void {
    const note = new Place(part.note, noteContent);
    const check = (): void => {
      const isStale = source.answer !== null && !this.#isCurrent(source, part);
      part.holder.toggleAttribute('data-stale', isStale);
      note.show(part.isUsed?.() === false ? null : noteOf(source, part, isStale));
    };
    source.onChange = () => this.#check();
    this.#checks.push(check);
  }

  #isCurrent(source: Source, { ageMsMax, isOutdated }: Part): boolean {
    return this.isLive && isYounger(source, ageMsMax) && !isOutdated?.();
  }

  #check(): void {
    this.#onLink(this.#link());
    for (const check of this.#checks) check();
  }

  #link(): Link {
    if (this.isLive) return { kind: 'live' };
    const { answer, failure, waitedMs } = this.#status;
    const answeredAtMs = answer?.at.wallMs ?? null;
    if (failure === null && waitedMs < STATUS_WAIT_MS_MAX)
      return { kind: 'connecting', answeredAtMs };
    return { kind: 'lost', answeredAtMs, reason: failure?.text ?? null };
  }
}

function isYounger({ answer }: Source, ageMsMax: number): boolean {
  return answer !== null && answer.at.ageMs < ageMsMax;
}

function noteOf(source: Source, { action, label = '' }: Part, isStale: boolean): Note {
  const reason = reasonOf(source);
  const error = reason === null ? null : `Could not ${action}: ${reason}`;
  if (source.answer === null) return { state: error === null ? `${label}Loading…` : null, error };
  const time = clockText(source.answer.at.wallMs);
  return { state: isStale ? `${label}Stale: last updated at ${time}.` : null, error };
}

function reasonOf({ failure, waitedMs, intervalMs }: Source): string | null {
  if (failure === null) return null;
  const isBusy = failure.error instanceof RefusedError && failure.error.problem === 'busy';
  const isRetriedSoon = intervalMs <= BUSY_MS_MAX && waitedMs < BUSY_MS_MAX;
  return isBusy && isRetriedSoon ? null : failure.text;
}

function noteContent(note: Note | null): HTMLElement[] {
  return [
    ...(note?.state ? [element('span', { class: 'quiet' }, note.state)] : []),
    ...(note?.error ? [element('span', { class: 'fault', role: 'alert' }, note.error)] : []),
  ];
}
