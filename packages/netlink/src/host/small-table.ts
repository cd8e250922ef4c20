import { constants } from 'node:os';
import { CommandBatch } from '../commands/command-batch.ts';
import { CommandSocket } from '../commands/command-socket.ts';
import { ConntrackCursor } from '../conntrack/conntrack-cursor.ts';
import { AddressCell, ConntrackEntry } from '../conntrack/conntrack-entry.ts';
import { CtGroup } from '../conntrack/ctnetlink-protocol.ts';
import { DatagramRing } from '../reading/datagram-ring.ts';
import { receiveNow } from '../reading/receive-loop.ts';
import { NETLINK_NETFILTER } from '../socket/netlink-protocol.ts';
import { NetlinkSocket } from '../socket/netlink-socket.ts';
import { isPadding, Padding } from './padding.ts';
import { ConntrackSysctls } from './sysctl.ts';

/** In a larger table, the kernel soon finds the entries for a page of a dump. */
const entriesMax = 1_000;
/** The kernel doubles it, which is enough for about 3,000 events. */
const eventBufferBytes = 2 * 1024 * 1024;
const eventBytesMax = 2_048;
/** A look-up removes an expired entry, and a packet may add one. The next attempt knows that. */
const attemptsMax = 3;
/** With an entry in so many buckets, the kernel fills a page of a dump in about a millisecond. */
const bucketsPerEntry = 1_000;
/** Of `nf_conntrack_max`. A full table would evict real entries for the padding. */
const paddedShareMax = 1 / 4;

export type EntryPage = Pick<ConntrackCursor, 'entry' | 'next'>;

interface SmallTableOptions {
  readonly namespace?: string;
  /** Write no padding. */
  readonly isReadOnly?: boolean;
}

/**
 * Reads a small table by look-ups. The kernel forwards no packet on its core while it searches the buckets for a page of a dump,
 * and with few entries that search covers most of the buckets.
 *
 * The keys come from the last dump and from the events of new entries. Those wait in a socket until they are needed.
 * Only a dump finds an entry whose key is unknown, as after a start. The table is padded for that dump.
 */
export class SmallTable {
  readonly #namespace: string | undefined;
  readonly #isReadOnly: boolean;
  readonly #sysctls: ConntrackSysctls;
  readonly #commands: CommandSocket;
  readonly #batch = new CommandBatch();
  readonly #ring = DatagramRing.allocate(64, eventBytesMax);
  /** It is open only while the table is small, so that a busy firewall does not pay for a copy of each event. */
  #events: NetlinkSocket | null;
  /** Of the entries that the kernel may have. */
  #keys = new Map<string, ConntrackEntry>();
  #isClosed = false;

  constructor({ isReadOnly = false, ...place }: SmallTableOptions) {
    this.#namespace = place.namespace;
    this.#isReadOnly = isReadOnly;
    this.#sysctls = new ConntrackSysctls(place);
    this.#commands = new CommandSocket({ ...place, batchMessagesMax: entriesMax });
    this.#ring.prepareWriter();
    this.#events = this.#subscribe();
  }

  /** Of the events that the padding causes. */
  get portId(): number {
    return this.#commands.portId;
  }

  /**
   * One call at a time.
   *
   * @returns All entries, valid until the next call. After null, dump the table inside `padded`, and read its pages through `noting`.
   * @throws {NetlinkError | SysctlError}
   */
  async read(): Promise<EntryPage | null> {
    if (this.#isClosed || this.#count > entriesMax) {
      this.#forget();
      return null;
    }
    this.#events ??= this.#subscribe();
    for (let attempt = 0; attempt < attemptsMax; attempt += 1) {
      this.#readEvents();
      if (await this.#findsAll()) return this.#commands.replies();
    }
    return null;
  }

  /** @throws {NetlinkError | SysctlError} */
  async padded<Result>(dump: () => Promise<Result>): Promise<Result> {
    if (this.#isReadOnly || this.#events === null) return await dump();
    const wanted = Math.min(
      entriesMax,
      this.#sysctls.read('nf_conntrack_buckets') / bucketsPerEntry,
      this.#sysctls.read('nf_conntrack_max') * paddedShareMax,
    );
    return await new Padding(this.#commands).during(wanted - this.#count, dump);
  }

  /** @returns the same entries without the padding. The keys of those that are read are kept for the next `read`. */
  noting(page: EntryPage): EntryPage {
    if (this.#events === null) return page;
    const next = (): boolean => {
      let hasEntry = page.next();
      while (hasEntry && isPadding(page.entry)) hasEntry = page.next();
      if (hasEntry) this.#note(page.entry);
      return hasEntry;
    };
    return { entry: page.entry, next };
  }

  close(): void {
    this.#isClosed = true;
    this.#forget();
    this.#commands.close();
  }

  get #count(): number {
    return this.#sysctls.read('nf_conntrack_count');
  }

  get #takesKeys(): boolean {
    return this.#events !== null && this.#keys.size < entriesMax;
  }

  #subscribe(): NetlinkSocket {
    return new NetlinkSocket({
      protocol: NETLINK_NETFILTER,
      namespace: this.#namespace,
      receiveBufferBytes: eventBufferBytes,
      groups: [CtGroup.new],
    });
  }

  #note(entry: ConntrackEntry): void {
    if (!this.#takesKeys || isPadding(entry)) return;
    const name = nameOf(entry);
    if (!this.#keys.has(name)) this.#keys.set(name, keyOf(entry));
  }

  #forget(): void {
    this.#events?.close();
    this.#events = null;
    this.#keys.clear();
  }

  /** A lost event does no harm: the kernel's count then shows that an entry is unknown. */
  #readEvents(): void {
    const cursor = new ConntrackCursor(this.#ring);
    while (this.#takesKeys && receiveNow(this.#events!.fd, this.#ring) > 0) {
      while (cursor.next()) this.#note(cursor.entry);
    }
  }

  /** Looks up all keys, and keeps those that the kernel has. @returns whether the replies are the whole table */
  async #findsAll(): Promise<boolean> {
    const asked = this.#keys;
    this.#batch.reset();
    for (const key of asked.values()) this.#batch.get(key);
    const countBefore = this.#count;
    const errnos = await this.#commands.executeInBackground(this.#batch);
    const countAfter = this.#count;

    const replies = this.#commands.replies();
    this.#keys = new Map();
    while (replies.next()) {
      const name = nameOf(replies.entry);
      this.#keys.set(name, asked.get(name) ?? keyOf(replies.entry));
    }
    // An old key can be the reply tuple of a newer entry, which then comes twice.
    const answered = errnos.filter((it) => it !== constants.errno.ENOENT).length;
    return [answered, countBefore, countAfter].every((it) => it === this.#keys.size);
  }
}

function nameOf(entry: ConntrackEntry): string {
  const { family, protocol, zone, zoneDirection, originalL4, addressWords } = entry;
  const addresses = addressWords.subarray(AddressCell.originalSource, AddressCell.replySource);
  return `${family} ${protocol} ${zone} ${zoneDirection} ${originalL4} ${addresses.join()}`;
}

function keyOf(entry: ConntrackEntry): ConntrackEntry {
  const { attributes, family, protocol, zone, zoneDirection, originalL4 } = entry;
  const key = new ConntrackEntry();
  key.addressWords.set(entry.addressWords);
  return Object.assign(key, { attributes, family, protocol, zone, zoneDirection, originalL4 });
}
