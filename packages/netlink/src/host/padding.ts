import { CommandBatch } from '../commands/command-batch.ts';
import type { CommandSocket } from '../commands/command-socket.ts';
import { ConntrackAttribute } from '../conntrack/conntrack-attribute.ts';
import { ConntrackEntry } from '../conntrack/conntrack-entry.ts';
import { AF_INET, Protocol } from '../constants.ts';

const source = [127, 0, 0, 1];
const destination = [127, 76, 50, 2];
/** The kernel removes the entries if the process exits during a dump. */
const timeoutSeconds = 5;
/** With an entry in so many buckets, the kernel fills a page of a dump in about a millisecond. */
const bucketsPerEntry = 1_000;
/** Of `nf_conntrack_max`. A full table would evict real entries for the padding. */
const paddedShareMax = 1 / 4;

/** The entries that a table should have during a dump, the padding included. */
export function paddedSize(table: { buckets: number; entriesMax: number }): number {
  return Math.floor(Math.min(table.buckets / bucketsPerEntry, table.entriesMax * paddedShareMax));
}

/**
 * Entries that only fill the pages of a dump, so that the kernel soon pauses its search of a nearly empty table.
 * They are UDP flows between loopback addresses, to port 0, so they match no packet from outside and no socket.
 */
export class Padding {
  readonly #commands: CommandSocket;
  readonly #batch = new CommandBatch();
  readonly #entry = new ConntrackEntry();

  constructor(commands: CommandSocket) {
    this.#commands = commands;
    const entry = this.#entry;
    entry.protocol = Protocol.udp;
    entry.originalSource.set(source);
    entry.originalDestination.set(destination);
    entry.replySource.set(destination);
    entry.replyDestination.set(source);
    entry.timeoutSeconds = timeoutSeconds;
    entry.attributes = ConntrackAttribute.reply | ConntrackAttribute.timeout;
  }

  /** The kernel has so many of these entries during `work`. One that it refuses only makes a page of the dump take longer. */
  async during<Result>(count: number, work: () => Promise<Result>): Promise<Result> {
    await this.#execute('create', count);
    try {
      return await work();
    } finally {
      await this.#execute('delete', count);
    }
  }

  async #execute(command: 'create' | 'delete', count: number): Promise<void> {
    this.#batch.reset();
    for (let port = 1; port <= count; port += 1) {
      this.#entry.originalL4 = port << 16;
      this.#entry.replyL4 = port;
      this.#batch[command](this.#entry);
    }
    await this.#commands.executeInBackground(this.#batch);
  }
}

export function isPadding({ family, originalDestination }: ConntrackEntry): boolean {
  return family === AF_INET && destination.every((byte, at) => originalDestination[at] === byte);
}
