import { readFileSync } from 'node:fs';
import { constants } from 'node:os';
import { crc32 } from 'node:zlib';
import { AF_INET } from '../constants.ts';
import { checked, lastErrno, libc } from '../socket/libc.ts';
import { withNamespace } from '../socket/namespace.ts';
import { legacyListing } from './legacy-listing.ts';

// linux/netfilter_ipv4/ip_tables.h and linux/netfilter_ipv6/ip6_tables.h, on 64-bit machines.
const IPV4 = { file: 'ip_tables_names', level: 0, nextOffsetAt: 90, entryBytes: 112 } as const;
const IPV6 = { file: 'ip6_tables_names', level: 41, nextOffsetAt: 142, entryBytes: 168 } as const;
const SO_GET_INFO = 64;
const SO_GET_ENTRIES = 65;
const SO_SET_ADD_COUNTERS = 65;
const COUNTERS = { headerBytes: 40, countAt: 32 } as const;
const INFO = { bytes: 84, sizeAt: 80 } as const;
const ENTRIES = { headerBytes: 40, sizeAt: 32 } as const;
const EXTENSION = { headerBytes: 32, nameAt: 2 } as const;
const COUNTER_BYTES = 16;
/** A counter has the packets, and then the bytes. */
const BYTES_AT = 8;
const SOCK_DGRAM = 2;
const SOCK_CLOEXEC = 0o2000000;

const TABLES = ['filter', 'nat', 'mangle', 'raw', 'security'];

/** The targets that set up NAT. */
export const NAT_TARGETS: readonly string[] = ['DNAT', 'MASQUERADE', 'NETMAP', 'REDIRECT', 'SNAT'];

export interface CountedRule {
  readonly table: string;
  /** From 0, among all entries of the table. */
  readonly number: number;
  readonly tableEntries: number;
  readonly bytes: bigint;
  /** The options of the matches and targets that were asked for. */
  readonly extensions: readonly { readonly name: string; readonly data: Buffer }[];
}

/** Reads the tables of legacy iptables for one address family. It needs CAP_NET_ADMIN only, and loads no module. */
export class LegacyIptables {
  readonly #family: number;
  readonly #layout: typeof IPV4 | typeof IPV6;
  readonly #namespace: string | undefined;

  constructor(family: number, namespace: string | undefined) {
    this.#family = family;
    this.#layout = family === AF_INET ? IPV4 : IPV6;
    this.#namespace = namespace;
  }

  /** @throws {NetlinkError} If a table cannot be read. */
  hasNat(): boolean {
    return this.#tableNames()?.includes('nat') ?? this.#tableUses('nat', NAT_TARGETS);
  }

  /** Whether any rule has one of these matches or targets. @throws {NetlinkError} If a table cannot be read. */
  uses(extensions: readonly string[]): boolean {
    return this.#tables().some((table) => this.#tableUses(table, extensions));
  }

  /** The rules that have one of these matches or targets. @throws {NetlinkError} If a table cannot be read. */
  rulesWith(names: readonly string[]): CountedRule[] {
    return this.#tables().flatMap((table) => this.#rulesWith(table, names));
  }

  /** Adds a byte to the counters of these rules. @returns false if the kernel has refused that, as after a change of a table */
  countByte(rules: readonly CountedRule[]): boolean {
    const requests = new Map<string, Buffer>();
    for (const { table, number, tableEntries } of rules) {
      const request =
        requests.get(table) ?? Buffer.alloc(COUNTERS.headerBytes + tableEntries * COUNTER_BYTES);
      requests.set(table, request);
      request.write(table, 'latin1');
      request.writeUInt32LE(tableEntries, COUNTERS.countAt);
      request.writeBigUInt64LE(1n, COUNTERS.headerBytes + number * COUNTER_BYTES + BYTES_AT);
    }
    const fd = this.#open();
    try {
      return [...requests.values()].every(
        (it) => libc.setsockopt(fd, this.#layout.level, SO_SET_ADD_COUNTERS, it, it.length) === 0,
      );
    } finally {
      libc.close(fd);
    }
  }

  /** A text that changes with the size of any table, at a constant cost; empty without tables. */
  sizes(): string {
    return this.#tables()
      .map((it) => this.#read(it, false).info.toString('hex', INFO.sizeAt))
      .join('');
  }

  /** Of all rules, without their counters. */
  checksum(): string {
    return this.#tables()
      .map((it) => crc32(this.#withoutCounters(it).entries))
      .join();
  }

  /** The lines of all tables: see `legacyListing`. */
  *listing(): Generator<string> {
    for (const name of this.#tables()) {
      const { info, entries, offsets } = this.#withoutCounters(name);
      const rules = new Map(offsets.map((at, i) => [at, entries.subarray(at, offsets[i + 1])]));
      if (rules.size > 0) yield* legacyListing({ name, info, rules }, this.#family !== AF_INET);
    }
  }

  #tables(): readonly string[] {
    return this.#tableNames() ?? TABLES;
  }

  #withoutCounters(table: string): { info: Buffer; entries: Buffer; offsets: number[] } {
    const { nextOffsetAt, entryBytes } = this.#layout;
    const { info, entries } = this.#read(table);
    const offsets: number[] = [];
    for (let at = 0; at < entries.length; ) {
      offsets.push(at);
      entries.fill(0, at + entryBytes - COUNTER_BYTES, at + entryBytes);
      at += Math.max(entryBytes, entries.readUInt16LE(at + nextOffsetAt));
    }
    return { info, entries, offsets };
  }

  /**
   * The list is preferred to asking for each table, because asking creates an empty table if its module is loaded.
   *
   * @returns null if the list is not readable: by default only root may read it.
   */
  #tableNames(): readonly string[] | null {
    try {
      const path = `/proc/thread-self/net/${this.#layout.file}`;
      const names = withNamespace(this.#namespace, () => readFileSync(path, 'utf8'));
      return names.split('\n').filter((name) => name !== '');
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      // The file exists only while the module of legacy iptables is loaded.
      if (code === 'ENOENT') return [];
      if (code === 'EACCES') return null;
      throw error;
    }
  }

  #tableUses(table: string, extensions: readonly string[]): boolean {
    return this.#rulesWith(table, extensions).length > 0;
  }

  #rulesWith(table: string, names: readonly string[]): CountedRule[] {
    const { nextOffsetAt, entryBytes } = this.#layout;
    const { entries } = this.#read(table);
    const rules: Omit<CountedRule, 'tableEntries'>[] = [];
    let number = 0;
    for (let entry = 0; entry < entries.length; number += 1) {
      const end = entry + Math.max(entryBytes, entries.readUInt16LE(entry + nextOffsetAt));
      const extensions: { name: string; data: Buffer }[] = [];
      for (let at = entry + entryBytes; at < end; ) {
        const nameAt = at + EXTENSION.nameAt;
        const name = entries.toString('latin1', nameAt, entries.indexOf(0, nameAt));
        const next = at + Math.max(EXTENSION.headerBytes, entries.readUInt16LE(at));
        if (names.includes(name))
          extensions.push({ name, data: entries.subarray(at + EXTENSION.headerBytes, next) });
        at = next;
      }
      if (extensions.length > 0) {
        const bytes = entries.readBigUInt64LE(entry + entryBytes - COUNTER_BYTES + BYTES_AT);
        rules.push({ table, number, bytes, extensions });
      }
      entry = end;
    }
    return rules.map((it) => ({ ...it, tableEntries: number }));
  }

  #open(): number {
    return withNamespace(this.#namespace, () =>
      checked('socket', libc.socket(this.#family, SOCK_DGRAM | SOCK_CLOEXEC, 0)),
    );
  }

  /** The rules of a table in the kernel's format; empty if there is no such table. */
  #read(table: string, withEntries = true): { info: Buffer; entries: Buffer } {
    const none = Buffer.alloc(0);
    const fd = this.#open();
    const get = (option: number, value: Buffer): number => {
      const length = Buffer.alloc(4);
      length.writeUInt32LE(value.length);
      value.write(table, 'latin1');
      return libc.getsockopt(fd, this.#layout.level, option, value, length);
    };
    try {
      // SO_GET_INFO would load the table's module. SO_GET_ENTRIES does not, and fails with EAGAIN if only the size is wrong.
      get(SO_GET_ENTRIES, Buffer.alloc(ENTRIES.headerBytes));
      if (lastErrno() === constants.errno.ENOENT) return { info: none, entries: none };
      const operation = `read table ${table} of legacy iptables`;
      const info = Buffer.alloc(INFO.bytes);
      checked(operation, get(SO_GET_INFO, info));
      if (!withEntries) return { info, entries: none };
      const size = info.readUInt32LE(INFO.sizeAt);
      const entries = Buffer.alloc(ENTRIES.headerBytes + size);
      entries.writeUInt32LE(size, ENTRIES.sizeAt);
      checked(operation, get(SO_GET_ENTRIES, entries));
      return { info, entries: entries.subarray(ENTRIES.headerBytes) };
    } finally {
      libc.close(fd);
    }
  }
}
