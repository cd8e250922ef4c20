import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { TimelineKind } from '@raftwall/admin-api';
import { messageOf } from '../runtime/failure-text.ts';
import type { Logger } from '../runtime/logger.ts';
import { coalesced } from '../runtime/pacing.ts';
import { EventFile } from './event-file.ts';
import { Floods } from './floods.ts';
import { endMsOf, type NewEvent, type StoredEvent } from './stored-event.ts';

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
];
const keptMs = 90 * 86_400_000;
/** Events come in bursts, and during a takeover the log needs the disk first. */
const writeAfterMs = 500;
const retryMs = 30_000;
const lengthMax = { message: 600, other: 200 } as const;

/** This node's events, in memory and with one file for each kind. No caller waits for the disk or gets its errors. */
export class EventStore {
  readonly node: string;
  /** Never rejects. */
  readonly flush: () => Promise<void> = coalesced(() => this.#write());
  readonly #directory: string;
  readonly #logger: Pick<Logger, 'warn'>;
  readonly #files: ReadonlyMap<string, EventFile>;
  readonly #floods = new Floods();
  #timer: NodeJS.Timeout | undefined;
  #error: string | null = null;
  #isClosed = false;

  constructor(node: string, directory: string, logger: Pick<Logger, 'warn'>) {
    this.node = node;
    this.#directory = directory;
    this.#logger = logger;
    this.#files = new Map(kinds.map((it) => [it, new EventFile(join(directory, `${it}.log`))]));
  }

  /** Why events are missing, or would be after a restart. */
  get warnings(): string[] {
    const damaged = [...this.#files.values()].flatMap(({ damage }) => damage ?? []).join(', and ');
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

  /** Never throws. */
  load(): void {
    for (const file of this.#files.values()) file.load();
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

  /** An event with an id replaces its earlier version. */
  add(given: NewEvent): StoredEvent {
    const { kind, id, sample = [], details = {} } = given;
    const topic = cut(given.topic ?? '');
    const event: StoredEvent = {
      atMs: Date.now(),
      node: this.node,
      severity: 'info',
      ...given,
      ...(id === undefined ? this.#floods.admit(kind, topic) : { id }),
      topic,
      message: cut(given.message, lengthMax.message),
      sample: sample.map((it) => cut(it)),
      details: Object.fromEntries(
        Object.entries(details).map(([name, it]) => [name, typeof it === 'string' ? cut(it) : it]),
      ),
    };
    const file = this.#files.get(kind)!;
    if (isDeepStrictEqual(file.get(event.id), event)) return event;
    file.put(event);
    this.#writeAfter(writeAfterMs);
    return event;
  }

  close(): Promise<void> {
    this.#isClosed = true;
    return this.flush();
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
    for (const file of this.#files.values()) await file.flush().catch((it) => errors.push(it));
    const error = errors.length === 0 ? null : messageOf(errors[0]);
    if (error !== null && this.#error === null)
      this.#logger.warn(`Could not store the events: ${error}`);
    if (error !== null) this.#writeAfter(retryMs);
    this.#error = error;
  }
}

function cut(text: string, length: number = lengthMax.other): string {
  return text.length > length ? `${text.slice(0, length - 3)}...` : text;
}
