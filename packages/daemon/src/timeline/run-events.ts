import { mkdir, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { durationText } from '@raftwall/admin-api/client';
import { readTextFile } from '../config/text-file.ts';
import { replaceFile, syncDirectory } from '../setup/replace-file.ts';
import type { EventStore } from './event-store.ts';

const markerBytesMax = 1_024;

/** One run of the daemon. */
export interface Run {
  /** Changes when the machine or the container boots. */
  readonly boot: string;
  readonly version: string;
  /** A digest of the configuration file's settings. */
  readonly config: string;
}

/** Records starts, stops and crashes. A file marks a run that has not stopped, because its removal works on a full disk too. */
export class RunEvents {
  /** The previous run has ended on this same boot, and no operator has stopped it. */
  followsCrash = false;
  readonly #store: EventStore;
  readonly #marker: string;
  #marking: Promise<void> = Promise.resolve();
  #restate: (() => void) | null = null;

  constructor(store: EventStore, directory: string) {
    this.#store = store;
    this.#marker = join(directory, 'running');
  }

  /** @param aliveAtMs the last time at which an earlier run is known to have worked */
  async start(run: Run, aliveAtMs: number): Promise<void> {
    const marked = await readTextFile(this.#marker, markerBytesMax).catch(() => null);
    const lastStart = this.#store.ofKind('start').at(-1);
    const lastStop = this.#store.ofKind('stop').at(-1);
    const stop =
      marked === null && lastStop && lastStop.atMs >= (lastStart?.atMs ?? 0) ? lastStop : null;
    const lastBoot = marked?.trim() || lastStart?.details['boot'];
    const hasBooted = lastBoot !== undefined && lastBoot !== run.boot;
    const sentences: string[] = [];
    const isTimed = lastStart !== undefined && aliveAtMs >= lastStart.atMs;
    if (marked !== null) this.#noteCrash(hasBooted, isTimed ? aliveAtMs : null);
    const version = lastStart?.details['version'] ?? run.version;
    if (version !== run.version) sentences.push(`The version before was ${version}.`);
    else if (stop !== null && stop.details['config'] !== run.config)
      sentences.push('Its configuration has changed.');
    const textAt = (atMs: number): string => {
      const stopped = stop && this.#store.get('stop', stop.id);
      const downMs = stopped?.details['clean'] ? atMs - stopped.atMs : -1;
      return [this.#startText(run, hasBooted, downMs), ...sentences].join(' ');
    };
    const { id } = this.#store.add({
      kind: 'start',
      topic: hasBooted ? 'boot' : 'restart',
      message: textAt(Date.now()),
      details: { boot: run.boot, version: run.version, booted: hasBooted },
    });
    this.#watchStart(id, textAt);
    this.followsCrash = !hasBooted && (marked !== null || stop?.details['clean'] === false);
    this.#marking = this.#mark(run.boot).catch(() => {});
  }

  /** The event of the start states how long raftwalld was down, which changes when its time is corrected. */
  check(): void {
    this.#restate?.();
  }

  /** @param failure null if an operator or the service manager stops it */
  noteStop(config: string, failure: string | null): void {
    const { node } = this.#store;
    const event = { kind: 'stop', details: { clean: failure === null, config } } as const;
    if (failure === null)
      this.#store.add({ ...event, message: `raftwalld was stopped on ${node}.` });
    else
      this.#store.add({
        ...event,
        topic: 'failure',
        severity: 'error',
        message: `raftwalld failed on ${node}: ${failure}`,
      });
  }

  /** Never rejects. */
  async end(): Promise<void> {
    await this.#marking;
    await rm(this.#marker)
      .then(() => syncDirectory(dirname(this.#marker)))
      .catch(() => {});
  }

  #watchStart(id: string, textAt: (atMs: number) => string): void {
    let statedAtMs = this.#store.get('start', id)?.atMs;
    this.#restate = () => {
      const start = this.#store.get('start', id);
      if (start === undefined || start.atMs === statedAtMs) return;
      statedAtMs = start.atMs;
      this.#store.add({ ...start, kind: 'start', message: textAt(start.atMs) });
    };
  }

  #noteCrash(hasBooted: boolean, aliveAtMs: number | null): void {
    const { node } = this.#store;
    const crash = hasBooted
      ? `${node} lost power or crashed`
      : `raftwalld was killed or crashed on ${node}`;
    const event = {
      kind: 'stop',
      topic: 'crash',
      severity: 'error',
      details: { clean: false },
    } as const;
    const nowMs = Date.now();
    if (aliveAtMs === null) {
      this.#store.add({
        ...event,
        atMs: nowMs - 1,
        message: `${crash}, at an unknown time before this.`,
      });
      return;
    }
    // It must not be listed before what that run has recorded.
    const own = this.#store.recent().filter((it) => !it.isCopy && it.atMs < nowMs);
    const atMs = own.reduce((lastMs, it) => Math.max(lastMs, it.atMs + 1), aliveAtMs);
    this.#store.add({
      ...event,
      atMs,
      message: `${crash}. This is the last time that it is known to have run.`,
    });
  }

  /** @param downMs negative if it is not known */
  #startText({ version }: Run, hasBooted: boolean, downMs: number): string {
    const { node } = this.#store;
    const start = hasBooted
      ? `${node} booted, and raftwalld ${version} started`
      : `raftwalld ${version} started on ${node}`;
    return downMs < 0 ? `${start}.` : `${start}, ${durationText(downMs)} after a clean stop.`;
  }

  async #mark(boot: string): Promise<void> {
    const directory = dirname(this.#marker);
    if (await mkdir(directory, { mode: 0o700, recursive: true }))
      await syncDirectory(dirname(directory));
    await replaceFile(this.#marker, `${boot}\n`, { draft: `${this.#marker}.new` });
  }
}
