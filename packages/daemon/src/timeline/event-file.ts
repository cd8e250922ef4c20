import { RecordFile } from '../storage/record-file.ts';
import { isStoredEvent, keyOf, type StoredEvent } from './stored-event.ts';

/** On a full disk, the reserve takes at least some 20 events. */
const fileLimits = { bytesMax: 256 * 1024, reserveBytes: 16 * 1024 };
/** The rest of the file is for appends, so that it is seldom written whole. */
const keptBytesMax = 192 * 1024;
const framingBytes = 11;

interface Entry {
  readonly event: StoredEvent;
  readonly bytes: number;
}

/** The events of one kind. Each record of the file is an event as JSON. The last one with a key counts. */
export class EventFile {
  /** Why stored events were missing at the start. */
  damage: string | null = null;
  readonly #file: RecordFile;
  /** By key, in the order of their last change. */
  readonly #entries = new Map<string, Entry>();
  readonly #topicBytes = new Map<string, number>();
  readonly #unwritten = new Set<string>();
  #keptBytes = 0;
  #needsRewrite = false;

  constructor(path: string) {
    this.#file = new RecordFile(path, fileLimits);
  }

  get events(): StoredEvent[] {
    return [...this.#entries.values()].map(({ event }) => event);
  }

  get(key: string): StoredEvent | undefined {
    return this.#entries.get(key)?.event;
  }

  /** Never throws. */
  load(): void {
    const { records, damage } = this.#file.read();
    const events = records.flatMap((it) => eventOf(it) ?? []);
    for (const event of events) this.#keep(event);
    const hasOthers = events.length < records.length;
    this.damage =
      damage ?? (hasOthers ? `${this.#file.path} has records that are no events` : null);
    this.#needsRewrite = this.damage !== null;
  }

  put(event: StoredEvent): void {
    this.#keep(event);
    this.#unwritten.add(keyOf(event));
  }

  /** One call at a time. After a failure, the next call writes all that is missing. */
  async flush(): Promise<void> {
    const keys = [...this.#unwritten];
    if (keys.length === 0) return;
    this.#unwritten.clear();
    try {
      await this.#write(keys.flatMap((key) => this.get(key) ?? []));
    } catch (error) {
      for (const key of keys) if (this.#entries.has(key)) this.#unwritten.add(key);
      throw error;
    }
  }

  /** An append also fails if the file is missing or at its limit. */
  async #write(added: readonly StoredEvent[]): Promise<void> {
    await this.#file.append(added.map(recordOf)).catch(() => {
      this.#needsRewrite = true;
    });
    if (this.#needsRewrite) await this.#file.replace(this.events.map(recordOf));
    this.#needsRewrite = false;
  }

  #keep(event: StoredEvent): void {
    const bytes = recordOf(event).length + framingBytes;
    this.#drop(keyOf(event));
    this.#entries.set(keyOf(event), { event, bytes });
    this.#count(event.topic, bytes);
    while (this.#keptBytes > keptBytesMax) this.#dropOldest();
  }

  /** Of the topics that take at least half as much as the largest. */
  #dropOldest(): void {
    const largest = Math.max(...this.#topicBytes.values());
    for (const { event } of this.#entries.values()) {
      if (2 * this.#topicBytes.get(event.topic)! < largest) continue;
      this.#drop(keyOf(event));
      return;
    }
  }

  #drop(key: string): void {
    const entry = this.#entries.get(key);
    if (entry === undefined) return;
    this.#entries.delete(key);
    this.#unwritten.delete(key);
    this.#count(entry.event.topic, -entry.bytes);
  }

  #count(topic: string, bytes: number): void {
    const sum = (this.#topicBytes.get(topic) ?? 0) + bytes;
    if (sum === 0) this.#topicBytes.delete(topic);
    else this.#topicBytes.set(topic, sum);
    this.#keptBytes += bytes;
  }
}

function recordOf(event: StoredEvent): Buffer {
  return Buffer.from(JSON.stringify(event));
}

function eventOf(record: Buffer): StoredEvent | null {
  try {
    const event: unknown = JSON.parse(record.toString());
    return isStoredEvent(event) ? event : null;
  } catch {
    return null;
  }
}
