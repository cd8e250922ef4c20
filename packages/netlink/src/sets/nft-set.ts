import { constants } from 'node:os';
import { NFT_FAMILIES } from '../constants.ts';
import { NetlinkError } from '../errors.ts';
import { attribute } from '../host/nftables-reader.ts';
import { Batch, Message } from '../queue/nft-transaction.ts';
import type { MessageWriter } from '../socket/message-writer.ts';
import {
  NLM_F_CREATE,
  NLM_F_DUMP,
  NLM_F_EXCL,
  SUBSYSTEM_NFTABLES,
} from '../socket/netlink-protocol.ts';
import {
  type ElementVisitor,
  type ElementWrite,
  elementWritesMax,
  type KernelElement,
  type KernelSet,
  type SetFacts,
} from './kernel-set.ts';
import { byKey, type Listed, readElements, writeElement } from './nft-elements.ts';
import { fillersIn, layoutOf, type NftLayout } from './nft-layout.ts';
import type { NftEvent } from './nft-set-events.ts';
import { SetSocket } from './set-socket.ts';

const { ENOENT, EEXIST, EBUSY, EAGAIN } = constants.errno;
const TABLE_HANDLE = 4;
const SET_HANDLE = 16;
const attemptsMax = 6;

/** Elements that one transaction has added or deleted. */
export interface ElementEvents {
  readonly isAdded: boolean;
  readonly isOwn: boolean;
  readonly elements: ReadonlyMap<string, KernelElement>;
}

/** A named set or map of nftables. */
export class NftSet implements KernelSet {
  readonly roundingMs = 100;
  readonly #family: number;
  readonly #table: string;
  readonly #name: string;
  readonly #socket = new SetSocket();
  #dumps = new SetSocket();
  #layout!: NftLayout;
  /** null after a change of the table's rules. */
  #fillers: readonly Buffer[] | null = null;
  /** What single elements have shown. */
  #unsupported: string | null = null;

  constructor(family: string, table: string, name: string) {
    this.#family = NFT_FAMILIES[family] ?? 0;
    this.#table = table;
    this.#name = name;
  }

  describe(): SetFacts | null {
    const [table] = this.#read(Message.getTable, [this.#table]);
    const [set] = this.#read(Message.getSet, [this.#table, this.#name]);
    if (table === undefined || set === undefined) return null;
    this.#fillers ??= this.#read(Message.getRules, [this.#table], NLM_F_DUMP).flatMap((it) =>
      fillersIn(it, this.#name),
    );
    this.#layout = layoutOf(set, this.#fillers);
    return {
      type: this.#layout.type,
      instance: [attribute(table, TABLE_HANDLE), attribute(set, SET_HANDLE)]
        .map((it) => it?.readBigUInt64BE())
        .join(),
      unsupported: this.#layout.unsupported ?? this.#unsupported,
      needsPolling: this.#fillers.length > 0,
      mayBeSwapped: false,
    };
  }

  /** @param events null if some were lost @returns whether the set or its table may have changed */
  isAffectedBy(events: readonly NftEvent[] | null): boolean {
    const own = events?.filter((it) => it.family === this.#family && it.table === this.#table);
    if (own?.every(({ set }) => set !== null)) return own.some(({ set }) => set === this.#name);
    [this.#fillers, this.#unsupported] = [null, null];
    return true;
  }

  elementEvents(events: readonly NftEvent[]): ElementEvents[] {
    const runs: { readonly first: NftEvent; readonly listed: Listed[] }[] = [];
    for (const it of events) {
      if (it.family !== this.#family || it.table !== this.#table || it.set !== this.#name) continue;
      const first = runs.at(-1)?.first;
      if (first?.transaction !== it.transaction || first.type !== it.type)
        runs.push({ first: it, listed: [] });
      runs.at(-1)!.listed.push(...readElements(it, this.#layout));
    }
    return runs.map(({ first, listed }) => ({
      isAdded: first.type === Message.newElements,
      isOwn: first.portId === this.#socket.portId,
      elements: this.#byKey(listed),
    }));
  }

  *dump(elementsMax: number, visit: ElementVisitor): Generator<void, boolean> {
    const layout = this.#layout;
    const halves: Listed[] = [];
    let left = layout.hasPairs ? 2 * elementsMax : elementsMax;
    this.#add(this.#dumps, { message: Message.getElements, flags: NLM_F_DUMP });
    for (const page of this.#dumps.answers()) {
      for (const it of readElements(page, layout)) {
        this.#unsupported ??= it.unsupported;
        left -= 1;
        if (layout.hasPairs) halves.push(it);
        else visit(it.element, it.key);
      }
      if (left < 0) {
        // Nothing else ends a dump.
        this.#dumps.close();
        this.#dumps = new SetSocket();
        return false;
      }
      yield;
    }
    const ranges = byKey(halves, layout);
    this.#dropFalseRanges(ranges);
    ranges.forEach(visit);
    return true;
  }

  confirmAbsent(keys: readonly string[]): readonly string[] {
    const found = this.#lookUp(keys);
    return keys.filter((key) => !found.has(key));
  }

  /** A dump that has skipped an end shows a wider range. A look-up that finds nothing proves nothing: an expired neighbor can hide a range. */
  #dropFalseRanges(elements: Map<string, KernelElement>): void {
    const { keyBytes } = this.#layout;
    const found = [...this.#lookUp([...elements.keys()])].filter((key) => key.length > keyBytes);
    const byStart = new Map(found.map((key) => [key.slice(0, keyBytes), key]));
    for (const key of elements.keys()) {
      const real = byStart.get(key.slice(0, keyBytes));
      if (real !== undefined && (real < key || key.length === keyBytes)) elements.delete(key);
    }
  }

  #lookUp(keys: readonly string[]): ReadonlySet<string> {
    const found = new Set<string>();
    for (let at = 0; at < keys.length; at += elementWritesMax) {
      for (const key of keys.slice(at, at + elementWritesMax)) {
        // The kernel answers with the range that contains the key.
        this.#add(this.#socket, { message: Message.getElements }, (writer) =>
          writeElement(writer, this.#layout, this.#probeOf(key), null),
        );
      }
      const listed = this.#socket.allAnswers().flatMap((it) => readElements(it, this.#layout));
      for (const key of byKey(listed, this.#layout).keys()) found.add(key);
    }
    return found;
  }

  /**
   * An element is replaced by a delete and an add, because before Linux 6.12 an add changes no timeout. One refused message aborts the
   * transaction, which is then repeated without it.
   */
  write(writes: readonly ElementWrite[]): ReadonlyMap<string, number> {
    const failed = new Map<string, number>();
    let left = writes;
    for (let attempt = 0; attempt < attemptsMax && left.length > 0; attempt += 1) {
      const refusals = this.#transact(left);
      if (refusals.size === 0) return failed;
      if (refusals.has(0)) throw new NetlinkError('change a set', refusals.get(0)!);
      left = left.flatMap((it, at) => {
        const [ofDelete, ofAdd] = [refusals.get(2 * at + 1), refusals.get(2 * at + 2)];
        const errno = (ofDelete === ENOENT ? undefined : ofDelete) ?? ofAdd;
        if (errno === undefined) return ofDelete ? { ...it, isPresent: false } : it;
        if (!it.isPresent && (errno === EEXIST || errno === EBUSY))
          return { ...it, isPresent: true };
        failed.set(it.key, errno);
        return [];
      });
    }
    for (const { key } of left) failed.set(key, EAGAIN);
    return failed;
  }

  close(): void {
    this.#socket.close();
    this.#dumps.close();
  }

  /** For the end of a range, the kernel is asked for the first one after the start. */
  #probeOf(key: string): string {
    const { hasPairs, keyBytes } = this.#layout;
    if (!hasPairs || key === '') return key;
    const next = Buffer.from(key.slice(0, keyBytes), 'latin1');
    const at = next.findLastIndex((byte) => byte < 255);
    if (at < 0) return key;
    next.fill(0, at + 1)[at]! += 1;
    return key.slice(0, keyBytes) + next.toString('latin1');
  }

  #byKey(listed: Listed[]): Map<string, KernelElement> {
    this.#unsupported ??= listed.find((it) => it.unsupported !== null)?.unsupported ?? null;
    return byKey(listed, this.#layout);
  }

  /** The deletes go first: a new range may cover old ones. */
  #transact(writes: readonly ElementWrite[]): Map<number, number> {
    const [socket, layout] = [this.#socket, this.#layout];
    socket.add({ type: Batch.begin, resource: SUBSYSTEM_NFTABLES });
    for (const [at, { key, isPresent }] of writes.entries()) {
      const head = { message: Message.deleteElements, sequence: 2 * at + 1 };
      if (isPresent) this.#add(socket, head, (writer) => writeElement(writer, layout, key, null));
    }
    for (const [at, { key, element }] of writes.entries()) {
      const head = {
        message: Message.newElements,
        flags: NLM_F_CREATE | NLM_F_EXCL,
        sequence: 2 * at + 2,
      };
      if (element) this.#add(socket, head, (writer) => writeElement(writer, layout, key, element));
    }
    socket.add({ type: Batch.end, resource: SUBSYSTEM_NFTABLES });
    return socket.refusals();
  }

  #read(message: number, names: readonly string[], flags = 0): Buffer[] {
    this.#add(this.#socket, { message, names, flags });
    return this.#socket.allAnswers().map(({ body }) => body);
  }

  #add(
    socket: SetSocket,
    {
      message,
      names = [this.#table, this.#name],
      ...head
    }: { message: number; names?: readonly string[]; flags?: number; sequence?: number },
    fill?: (writer: MessageWriter) => void,
  ): void {
    socket.add(
      { ...head, type: (SUBSYSTEM_NFTABLES << 8) | message, family: this.#family },
      (writer) => {
        for (const [at, name] of names.entries()) writer.attributeText(at + 1, name);
        fill?.(writer);
      },
    );
  }
}
