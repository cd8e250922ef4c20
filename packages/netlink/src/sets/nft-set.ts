import { NFT_FAMILIES } from '../constants.ts';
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
import { byKey, dataOf, type Listed, readElements, writeElement } from './nft-elements.ts';
import { fillersIn, layoutOf, type NftLayout } from './nft-layout.ts';
import { conflicting, dependsOnOrder, remainders } from './nft-ranges.ts';
import type { NftEvent } from './nft-set-events.ts';
import { type ElementEvents, NftSetHistory } from './nft-set-history.ts';
import { writeElements } from './nft-writes.ts';
import { type Answer, SetSocket } from './set-socket.ts';

const TABLE_HANDLE = 4;
const SET_HANDLE = 16;
/** NFTA_GEN_ID in an answer, and NFNL_BATCH_GENID at the start of a transaction. */
const GENERATION = 1;
const orderReason = 'two of its ranges cross, so the order of adding decides between their values';

/** A named set or map of nftables. */
export class NftSet implements KernelSet {
  readonly roundingMs = 100;
  readonly #family: number;
  readonly #table: string;
  readonly #name: string;
  readonly #socket = new SetSocket();
  readonly #history: NftSetHistory;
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
    this.#history = new NftSetHistory(name, this.#socket.portId);
  }

  describe(): SetFacts | null {
    const [table] = this.#read(Message.getTable, [this.#table]);
    const [set] = this.#read(Message.getSet, [this.#table, this.#name]);
    if (this.#history.layout === undefined) this.#history.layout = set ? layoutOf(set, []) : null;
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
      isDumpBlocking: this.#layout.hasPairs,
    };
  }

  /** @param events null if some were lost @returns whether the set or its table may have changed */
  isAffectedBy(events: readonly NftEvent[] | null): boolean {
    const own = events && this.#ofTable(events);
    if (own === null) this.#history.onLostEvents();
    if (own?.every(({ set }) => set !== null)) return own.some(({ set }) => set === this.#name);
    [this.#fillers, this.#unsupported] = [null, null];
    return true;
  }

  elementEvents(events: readonly NftEvent[]): ElementEvents[] {
    const runs = this.#history.read(this.#ofTable(events));
    // The next dump shows whether the ranges still cross.
    if (runs.length > 0 && this.#unsupported === orderReason) this.#unsupported = null;
    for (const it of runs) this.#unsupported ??= it.unsupported;
    return runs;
  }

  *dump(elementsMax: number, visit: ElementVisitor): Generator<void, boolean> {
    const layout = this.#layout;
    const halves: Listed[] = [];
    const boxes = new Map<string, string>();
    let left = layout.hasPairs ? 2 * elementsMax : elementsMax;
    this.#add(this.#dumps, { message: Message.getElements, flags: NLM_F_DUMP });
    for (const page of this.#dumps.answers()) {
      for (const it of readElements(page, layout)) {
        this.#unsupported ??= it.unsupported;
        left -= 1;
        const data = layout.fieldBytes.length > 0 && dataOf(it.element);
        if (data) boxes.set(it.key, data);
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
    if (dependsOnOrder(boxes, layout)) this.#unsupported ??= orderReason;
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
    const found = [...this.#lookUp([...elements.keys()]).keys()].filter(
      (key) => key.length > keyBytes,
    );
    const byStart = new Map(found.map((key) => [key.slice(0, keyBytes), key]));
    for (const key of elements.keys()) {
      const real = byStart.get(key.slice(0, keyBytes));
      if (real !== undefined && (real < key || key.length === keyBytes)) elements.delete(key);
    }
  }

  #lookUp(keys: readonly string[]): ReadonlyMap<string, KernelElement> {
    const found = new Map<string, KernelElement>();
    for (let at = 0; at < keys.length; at += elementWritesMax) {
      for (const key of keys.slice(at, at + elementWritesMax)) {
        // The kernel answers with the range that contains the key.
        this.#add(this.#socket, { message: Message.getElements }, (writer) =>
          writeElement(writer, this.#layout, this.#probeOf(key), null),
        );
      }
      for (const [key, it] of this.#byKey(this.#socket.allAnswers())) found.set(key, it);
    }
    return found;
  }

  write(writes: readonly ElementWrite[]): ReadonlyMap<string, number> {
    return writeElements(writes, {
      layout: this.#layout,
      lookUp: (keys) => this.#lookUp(keys),
      generation: () => this.#generation(),
      transact: (it, generation) => this.#transact(it, generation),
      list: () => {
        this.#add(this.#socket, { message: Message.getElements, flags: NLM_F_DUMP });
        return this.#byKey(this.#socket.allAnswers());
      },
    });
  }

  conflicting(keys: readonly string[], others: readonly string[]): readonly string[] {
    return conflicting(keys, others, this.#layout);
  }

  remainders(
    keys: readonly string[],
    others: readonly string[],
  ): ReadonlyMap<string, readonly string[]> {
    return remainders(keys, others, this.#layout);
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

  #byKey(answers: readonly Answer[]): Map<string, KernelElement> {
    return byKey(
      answers.flatMap((it) => readElements(it, this.#layout)),
      this.#layout,
    );
  }

  #ofTable(events: readonly NftEvent[]): NftEvent[] {
    return events.filter((it) => it.family === this.#family && it.table === this.#table);
  }

  #generation(): number {
    const [answer] = this.#read(Message.getGeneration, []);
    return attribute(answer!, GENERATION)!.readUInt32BE();
  }

  /** The deletes go first: a new range may cover old ones. */
  #transact(writes: readonly ElementWrite[], generation?: number): Map<number, number> {
    const [socket, layout] = [this.#socket, this.#layout];
    socket.add({ type: Batch.begin, resource: SUBSYSTEM_NFTABLES }, (writer) => {
      if (generation !== undefined) writer.attributeU32(GENERATION, generation);
    });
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
