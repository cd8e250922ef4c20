import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { TimelineKind } from '@raftwall/admin-api';
import { durationText } from '@raftwall/admin-api/client';
import { messageOf } from '../runtime/failure-text.ts';
import type { Logger } from '../runtime/logger.ts';
import { coalesced } from '../runtime/pacing.ts';
import { EventClock } from './event-clock.ts';
import { EventFile } from './event-file.ts';
import { Floods } from './floods.ts';
import { type EventCopy, endMsOf, keyOf, type NewEvent, type StoredEvent } from './stored-event.ts';

const kinds: readonly TimelineKind[] = [
  'failover',
  'move',
  'start',
  'stop',
  'restore',
  'problem',
  'rules',
  'settings',
  'members',
  'drain',
  'delete',
  'link',
];
const keptMs = 90 * 86_400_000;
const aheadMsMax = 60_000;
/** Events come in bursts, and during a takeover the log needs the disk first. */
const writeAfterMs = 500;
const retryMs = 30_000;
const lengthMax = { message: 600, other: 200 } as const;

/** This node's events and its copies of the others', in memory and with two files for each kind. No caller waits for the disk or gets its errors. */
export class EventStore {
  readonly node: string;
  /** Never rejects. */
  readonly flush: () => Promise<void> = coalesced(() => this.#write());
  readonly #directory: string;
  readonly #logger: Pick<Logger, 'warn'>;
  readonly #files: ReadonlyMap<string, EventFile>;
  readonly #copies: ReadonlyMap<string, EventFile>;
  readonly #floods = new Floods();
  #clock = new EventClock('');
  #onAdd: ((event: StoredEvent) => void) | null = null;
  #timer: NodeJS.Timeout | undefined;
  #error: string | null = null;
  #isClosed = false;

  constructor(node: string, directory: string, logger: Pick<Logger, 'warn'>) {
    this.node = node;
    this.#directory = directory;
    this.#logger = logger;
    const filesOf = (suffix: string): Map<string, EventFile> =>
      new Map(kinds.map((it) => [it, new EventFile(join(directory, it + suffix))]));
    this.#files = filesOf('.log');
    this.#copies = filesOf('.others.log');
  }

  /** Why events are missing, or would be after a restart. */
  get warnings(): string[] {
    const damaged = this.#allFiles.flatMap(({ damage }) => damage ?? []).join(', and ');
    const warnings: string[] = [];
    if (damaged) warnings.push(`Some stored events of ${this.node} are missing: ${damaged}.`);
    if (this.#error !== null)
      warnings.push(
        `${this.node} cannot store its new events, so a restart would lose them: ${this.#error}`,
      );
    return warnings;
  }

  /** Why new events are not on the disk. */
  get error(): string | null {
    return this.#error;
  }

  /** Never throws. @param boot the same until the machine boots again */
  load(boot: string): void {
    this.#clock = new EventClock(boot);
    for (const file of this.#allFiles) file.load();
    // The clock may have been set while raftwalld was down.
    this.#correctTimes();
    for (const warning of this.warnings) this.#logger.warn(warning);
  }

  /** Those of the last 90 days. Age deletes none, because a clock that is wrong for a moment would delete all. */
  recent(): StoredEvent[] {
    const sinceMs = Date.now() - keptMs;
    return kinds.flatMap((it) => this.ofKind(it)).filter((it) => endMsOf(it) >= sinceMs);
  }

  /** In the order of their last change. */
  ofKind(kind: TimelineKind): StoredEvent[] {
    return this.#files.get(kind)!.events;
  }

  get(kind: TimelineKind, id: string): StoredEvent | undefined {
    return this.#files.get(kind)!.get(id);
  }

  /** The events of other members, and of an earlier machine with this id, from the last 90 days. */
  copies(): EventCopy[] {
    const sinceMs = Date.now() - keptMs;
    return [...this.#copies.values()]
      .flatMap(({ events }) => events as EventCopy[])
      .filter(({ atMs, lastedMs = 0 }) => atMs + lastedMs >= sinceMs);
  }

  /** There is one listener. */
  onAdd(listener: (event: StoredEvent) => void): void {
    this.#onAdd = listener;
  }

  /** An event with an id replaces its earlier version, and keeps the time of that. */
  add({ atMs, reading, version, ...given }: NewEvent): StoredEvent {
    this.checkClock();
    const { kind, id, isCopy } = given;
    const texts = shortened(given);
    const identity = id === undefined ? this.#floods.admit(kind, texts.topic) : { id };
    const file = this.#files.get(kind)!;
    const before = file.get(identity.id);
    const newMs = atMs ?? Date.now();
    const newTime = isCopy ? { atMs: newMs } : this.#clock.timeOf(newMs);
    const content: StoredEvent = {
      ...{ node: this.node, severity: 'info', ...given, ...identity, ...texts },
      ...(before && id !== undefined ? timeOf(before) : newTime),
      ...(before?.version !== undefined && { version: before.version }),
    };
    if (isDeepStrictEqual(before, content)) return content;
    const event = before ? { ...content, version: (before.version ?? 0) + 1 } : content;
    this.#put(file, event);
    this.#onAdd?.(event);
    return event;
  }

  /** For a member whose clock is so far ahead. The present offset does not hold for the time of an earlier boot. */
  copyFor(event: StoredEvent, offsetMs: number): EventCopy {
    const { reading, ...copy } = { recorder: this.node, ...event };
    if (!this.#clock.isOfThisBoot(event)) return copy;
    return { ...copy, ...this.#clock.read(this.#clock.corrected(event) + offsetMs) };
  }

  /** Takes the result of another member's `copyFor`. A kind of a later release is not kept. */
  keepCopy({ reading, ...given }: EventCopy): void {
    const file = this.#copies.get(given.kind);
    if (file === undefined) return;
    this.checkClock();
    const time = reading ? this.#clock.read(given.atMs) : { atMs: given.atMs };
    const ownFile = this.#files.get(given.kind)!;
    const own = given.recorder === this.node ? ownFile.get(given.id) : undefined;
    if (own !== undefined) {
      // That boot has ended with a wrong clock, and the other member had the right one.
      const { reading: _, ...untimed } = own;
      if (!isCredible(own) && isCredible(time)) this.#put(ownFile, { ...untimed, ...time });
      return;
    }
    const before = file.get(keyOf(given));
    if (before && (before.version ?? 0) >= (given.version ?? 0)) return;
    const keepsTime = before !== undefined && before.repeats === given.repeats;
    this.#put(file, { ...given, ...shortened(given), ...(keepsTime ? timeOf(before) : time) });
  }

  /** Records a jump of the wall clock, and corrects the times that it shows to be wrong. */
  checkClock(): void {
    const stepMs = this.#clock.poll();
    if (stepMs === 0) return;
    const step = `${stepMs > 0 ? 'forward' : 'back'} by ${durationText(Math.abs(stepMs))}`;
    const effect = this.#correctTimes()
      ? 'The times of its events since the boot were adjusted.'
      : 'Its earlier events have the old time.';
    const message = `The clock of ${this.node} jumped ${step}. ${effect}`;
    this.add({ kind: 'settings', topic: 'clock', message, details: { stepMs } });
  }

  close(): Promise<void> {
    this.#isClosed = true;
    return this.flush();
  }

  get #allFiles(): EventFile[] {
    return [...this.#files.values(), ...this.#copies.values()];
  }

  /** @returns whether any has changed */
  #correctTimes(): boolean {
    let hasChanged = false;
    for (const file of this.#allFiles) {
      for (const event of file.events) {
        const atMs = this.#clock.corrected(event);
        if (atMs === event.atMs) continue;
        this.#put(file, { ...event, atMs });
        hasChanged = true;
      }
    }
    return hasChanged;
  }

  #put(file: EventFile, event: StoredEvent): void {
    file.put(event);
    this.#writeAfter(writeAfterMs);
  }

  #writeAfter(delayMs: number): void {
    if (!this.#isClosed) this.#timer ??= setTimeout(this.flush, delayMs).unref();
  }

  /** One file at a time, so that a slow disk takes only one thread of the pool. */
  async #write(): Promise<void> {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    const errors: unknown[] = [];
    await mkdir(this.#directory, { mode: 0o700 }).catch(() => {});
    for (const file of this.#allFiles) await file.flush().catch((it) => errors.push(it));
    const error = errors.length === 0 ? null : messageOf(errors[0]);
    if (error !== null && this.#error === null)
      this.#logger.warn(`Could not store the events: ${error}`);
    if (error !== null) this.#writeAfter(retryMs);
    this.#error = error;
  }
}

function timeOf({ atMs, reading }: StoredEvent): Pick<StoredEvent, 'atMs' | 'reading'> {
  return { atMs, ...(reading && { reading }) };
}

function isCredible({ atMs }: Pick<StoredEvent, 'atMs'>): boolean {
  const ageMs = Date.now() - atMs;
  return -aheadMsMax < ageMs && ageMs < keptMs;
}

function shortened({
  topic = '',
  message,
  sample = [],
  details = {},
}: Omit<NewEvent, 'kind'>): Pick<StoredEvent, 'topic' | 'message' | 'sample' | 'details'> {
  return {
    topic: cut(topic),
    message: cut(message, lengthMax.message),
    sample: sample.map((it) => cut(it)),
    details: Object.fromEntries(
      Object.entries(details).map(([name, it]) => [name, typeof it === 'string' ? cut(it) : it]),
    ),
  };
}

function cut(text: string, length: number = lengthMax.other): string {
  return text.length > length ? `${text.slice(0, length - 3)}...` : text;
}
