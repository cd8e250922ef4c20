import { readFile, rename, rm, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { crc32 } from 'node:zlib';
import { syncDirectory } from '../setup/replace-file.ts';
import { isStoredEvent, type StoredEvent } from './stored-event.ts';

const fileBytesMax = 256 * 1024;
/** The rest of the file is for appends, so that it is seldom written whole. */
const keptBytesMax = 192 * 1024;
const durably = { mode: 0o600, flush: true } as const;

interface Entry {
  readonly event: StoredEvent;
  readonly bytes: number;
}

/** The events of one kind. Each line of the file has a CRC-32 and an event as JSON. The last line with an id counts. */
export class EventFile {
  /** Lines that could not be read. A torn last line is not counted. */
  damagedLines = 0;
  readonly #path: string;
  /** By id, in the order of their last change. */
  readonly #entries = new Map<string, Entry>();
  readonly #topicBytes = new Map<string, number>();
  readonly #unwritten = new Set<string>();
  #keptBytes = 0;
  /** null if the file is missing or may be torn, so that nothing can be appended. */
  #fileBytes: number | null = null;

  constructor(path: string) {
    this.#path = path;
  }

  get events(): StoredEvent[] {
    return [...this.#entries.values()].map(({ event }) => event);
  }

  get(id: string): StoredEvent | undefined {
    return this.#entries.get(id)?.event;
  }

  /** Never rejects. */
  async load(): Promise<void> {
    const text = await readFile(this.#path, 'utf8').catch(({ code }: NodeJS.ErrnoException) => {
      if (code !== 'ENOENT' && code !== 'ENOTDIR') this.damagedLines += 1;
      return '';
    });
    const lines = text
      .slice(-2 * fileBytesMax)
      .split(/[\r\n]/)
      .map((it) => it.trim());
    for (const [at, line] of lines.entries()) {
      const event = eventOf(line);
      if (event !== null) this.#keep(event, line);
      else if (line !== '' && at < lines.length - 1) this.damagedLines += 1;
    }
    if (text.endsWith('\n') && this.damagedLines === 0) this.#fileBytes = Buffer.byteLength(text);
  }

  put(event: StoredEvent): void {
    this.#keep(event, lineOf(event));
    this.#unwritten.add(event.id);
  }

  /** One call at a time. After a failure, the next call writes all that is missing. */
  async flush(): Promise<void> {
    const ids = [...this.#unwritten];
    if (ids.length === 0) return;
    this.#unwritten.clear();
    try {
      await this.#write(textOf(ids.flatMap((id) => this.get(id) ?? [])));
    } catch (error) {
      this.#fileBytes = null;
      for (const id of ids) if (this.#entries.has(id)) this.#unwritten.add(id);
      throw error;
    }
  }

  async #write(added: Buffer): Promise<void> {
    if (this.#fileBytes !== null && this.#fileBytes + added.length <= fileBytesMax) {
      await writeFile(this.#path, added, { ...durably, flag: 'a' });
      this.#fileBytes += added.length;
      return;
    }
    // The draft has a fixed name, so that power cuts leave at most one behind.
    const draft = `${this.#path}.new`;
    const whole = textOf(this.events);
    try {
      await writeFile(draft, whole, durably);
      await rename(draft, this.#path);
    } finally {
      await rm(draft, { force: true });
    }
    await syncDirectory(dirname(this.#path));
    this.#fileBytes = whole.length;
  }

  #keep(event: StoredEvent, line: string): void {
    const bytes = Buffer.byteLength(line) + 1;
    this.#drop(event.id);
    this.#entries.set(event.id, { event, bytes });
    this.#count(event.topic, bytes);
    while (this.#keptBytes > keptBytesMax) this.#dropOldest();
  }

  /** Of the topics that take at least half as much as the largest. */
  #dropOldest(): void {
    const largest = Math.max(...this.#topicBytes.values());
    for (const { event } of this.#entries.values()) {
      if (2 * this.#topicBytes.get(event.topic)! < largest) continue;
      this.#drop(event.id);
      return;
    }
  }

  #drop(id: string): void {
    const entry = this.#entries.get(id);
    if (entry === undefined) return;
    this.#entries.delete(id);
    this.#unwritten.delete(id);
    this.#count(entry.event.topic, -entry.bytes);
  }

  #count(topic: string, bytes: number): void {
    const sum = (this.#topicBytes.get(topic) ?? 0) + bytes;
    if (sum === 0) this.#topicBytes.delete(topic);
    else this.#topicBytes.set(topic, sum);
    this.#keptBytes += bytes;
  }
}

function textOf(events: readonly StoredEvent[]): Buffer {
  return Buffer.from(events.map((it) => `${lineOf(it)}\n`).join(''));
}

function lineOf(event: StoredEvent): string {
  const json = JSON.stringify(event);
  return `${sumOf(json)} ${json}`;
}

function eventOf(line: string): StoredEvent | null {
  const json = line.slice(line.indexOf(' ') + 1);
  if (!line.startsWith(sumOf(json))) return null;
  try {
    const event: unknown = JSON.parse(json);
    return isStoredEvent(event) ? event : null;
  } catch {
    return null;
  }
}

function sumOf(json: string): string {
  return crc32(json).toString(16).padStart(8, '0');
}
