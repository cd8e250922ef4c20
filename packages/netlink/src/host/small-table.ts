import { constants } from 'node:os';
import { CommandBatch } from '../commands/command-batch.ts';
import { CommandSocket } from '../commands/command-socket.ts';
import { ConntrackCursor } from '../conntrack/conntrack-cursor.ts';
import { AddressCell, ConntrackEntry } from '../conntrack/conntrack-entry.ts';
import { CtGroup } from '../conntrack/ctnetlink-protocol.ts';
import { DatagramRing } from '../reading/datagram-ring.ts';
import type { DumpRest } from '../reading/dump-reader.ts';
import type { Dumper } from '../reading/dumper.ts';
import { receiveNow } from '../reading/receive-loop.ts';
import { NETLINK_NETFILTER } from '../socket/netlink-protocol.ts';
import { NetlinkSocket } from '../socket/netlink-socket.ts';
import { isPadding, Padding, paddedSize } from './padding.ts';
import { ConntrackSysctls } from './sysctl.ts';

/** In a larger table, the kernel soon finds the entries for a page of a dump. */
const entriesMax = 1_000;
/** The kernel doubles it, which is enough for about 3,000 events. */
const eventBufferBytes = 2 * 1024 * 1024;
const eventBytesMax = 2_048;
/** A look-up removes an expired entry, and a packet may add one. The next attempt knows that. */
const attemptsMax = 3;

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
  #events: NetlinkSocket | null = null;
  /** Of the entries that the kernel may have. */
  #keys = new Map<string, ConntrackEntry>();
  #isClosed = false;

  constructor({ isReadOnly = false, ...place }: SmallTableOptions) {
    this.#namespace = place.namespace;
    this.#isReadOnly = isReadOnly;
    this.#sysctls = new ConntrackSysctls(place);
    this.#commands = new CommandSocket({ ...place, batchMessagesMax: entriesMax });
    this.#ring.prepareWriter();
  }

  /** Takes the keys of new entries from now on. The first `read` does that too. @throws {NetlinkError} */
  listen(): void {
    this.#events ??= this.#subscribe();
  }

  /** Of the events that the padding causes. */
  get portId(): number {
    return this.#commands.portId;
  }

  /**
   * Reads all entries. One call at a time.
   *
   * @param dumper For a large table, or one with unknown entries.
   * @param onPage The page is valid only during the call.
   * @param rest Slows a dump down.
   * @throws {NetlinkError | SysctlError}
   */
  async read(
    dumper: Pick<Dumper, 'dump'>,
    onPage: (page: EntryPage) => void,
    rest?: DumpRest,
  ): Promise<{ interrupted: boolean }> {
    if (this.#isClosed || this.#count > entriesMax) {
      this.#forget();
      return await dumper.dump({}, onPage, rest);
    }
    this.listen();
    for (let attempt = 0; attempt < attemptsMax; attempt += 1) {
      this.#readEvents();
      if (!(await this.#findsAll())) continue;
      onPage(this.#commands.replies());
      return { interrupted: false };
    }
    return await new Padding(this.#commands).during(this.#paddingEntries, () =>
      dumper.dump({}, (page) => onPage(this.#noting(page)), rest),
    );
  }

  close(): void {
    this.#isClosed = true;
    this.#forget();
    this.#commands.close();
  }

  get #count(): number {
    return this.#sysctls.read('nf_conntrack_count');
  }

  get #paddingEntries(): number {
    if (this.#isReadOnly) return 0;
    const size = paddedSize({
      buckets: this.#sysctls.read('nf_conntrack_buckets'),
      entriesMax: this.#sysctls.read('nf_conntrack_max'),
    });
    return Math.min(entriesMax, size) - this.#count;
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

  /** @returns the same entries without the padding. The next look-ups use the keys of those that are read. */
  #noting(page: EntryPage): EntryPage {
    const next = (): boolean => {
      let hasEntry = page.next();
      while (hasEntry && isPadding(page.entry)) hasEntry = page.next();
      if (hasEntry) this.#note(page.entry);
      return hasEntry;
    };
    return { entry: page.entry, next };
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
