import { attribute, textAttribute } from '../host/nftables-reader.ts';
import type { MessageWriter } from '../socket/message-writer.ts';
import { NLM_F_DUMP } from '../socket/netlink-protocol.ts';
import type {
  ElementVisitor,
  ElementWrite,
  KernelElement,
  KernelSet,
  SetFacts,
} from './kernel-set.ts';
import { type Answer, forEachAttribute, rawAttribute, SetSocket, writeRaw } from './set-socket.ts';

// linux/netfilter/ipset/ip_set.h.
const Command = { list: 0x607, add: 0x609, delete: 0x60a, nameByIndex: 0x60f } as const;
const Top = {
  version: 1,
  name: 2,
  type: 3,
  family: 5,
  flags: 6,
  data: 7,
  elements: 8,
  index: 11,
} as const;
const Header = {
  timeout: 6,
  flags: 8,
  markMask: 11,
  bitMask: 12,
  seed: 17,
  netmask: 20,
  count: 24,
  references: 25,
} as const;
const Element = {
  address: 1,
  timeout: 6,
  secondAddress: 20,
  firstCounter: 24,
  firstValue: 26,
  padding: 30,
} as const;
const Option = { comment: 16, forceadd: 32, skbinfo: 64 } as const;
const NETWORK_ORDER = 0x4000;
/** The first that lists the index. */
const VERSION = 7;
const LIST_HEADER = 4;
/** So many elements fit the first page of a dump, which the kernel writes under the lock that a swap needs too. */
const onePage = { plain: 500, withComments: 100 } as const;
/** The kernel's default limit. A new set takes the lowest free index. */
const indexCount = 256;
/** A script has finished when it has changed nothing for `quietMs`. */
const deferral = { quietMs: 500, msMax: 10_000 } as const;
const families: Readonly<Record<number, string>> = { 2: 'inet', 10: 'inet6' };

/** An element's key is the attributes that the kernel lists for it, so every type works. */
export class Ipset implements KernelSet {
  readonly roundingMs = 700;
  /** By which rules name the set, as of the last `describe` that has found it. */
  index = -1;
  readonly #name: string;
  readonly #socket = new SetSocket();
  #hasTimeouts = false;
  #count = 0;
  #seed = '';
  #isUsed = false;
  /** Since the count was read. */
  #ownDeletes = 0;
  #refill: { readonly startMs: number; changedAtMs: number } | null = null;
  #kind = '';
  #isLockedByDump = false;
  #spares = { text: '', changedAtMs: 0 };
  #deferredAtMs: number | null = null;

  constructor(name: string) {
    this.#name = name;
  }

  describe(): SetFacts | null {
    const body = this.#list(LIST_HEADER)[0]?.body;
    const wasUsed = this.#isUsed;
    this.#isUsed = body !== undefined && isReferenced(body);
    if (body === undefined) return null;
    const header = (type: number): Buffer | undefined => headerOf(body, type);
    const flags = header(Header.flags)?.readUInt32BE() ?? 0;
    const kind = textAttribute(body, Top.type);
    const mask = header(Header.markMask) ?? header(Header.bitMask)?.subarray(4);
    this.#hasTimeouts = header(Header.timeout) !== undefined;
    this.index = attribute(body, Top.index)?.readUInt16BE() ?? -1;
    const seed = header(Header.seed)?.toString('hex') ?? '';
    // A new set was not flushed, however small it is.
    if (seed !== this.#seed) [this.#seed, this.#count, this.#refill] = [seed, 0, null];
    this.#followCount(header(Header.count)?.readUInt32BE() ?? 0);
    this.#kind = kind;
    this.#isLockedByDump =
      this.#count > (flags & Option.comment ? onePage.withComments : onePage.plain);
    const words = [
      kind,
      families[attribute(body, Top.family)?.[0] ?? 0],
      header(Header.netmask) && `netmask ${header(Header.netmask)![0]}`,
      mask && `mask 0x${mask.toString('hex')}`,
      this.#hasTimeouts && 'timeout',
      ...(['comment', 'skbinfo'] as const).filter((it) => flags & Option[it]),
    ];
    const evicts =
      flags & Option.forceadd ? 'with forceadd, a copy would evict other elements' : null;
    return {
      type: words.filter(Boolean).join(' '),
      instance: seed,
      unsupported:
        kind === 'list:set' ? 'it is an ordered list of sets; replicate those instead' : evicts,
      needsPolling: true,
      mayBeSwapped: wasUsed && this.#isUsed,
      ipset: { size: this.#count, isUsed: this.#isUsed, hasTimeouts: this.#hasTimeouts },
      isLockedByDump: this.#isLockedByDump,
      isRefilling: this.#refill !== null,
    };
  }

  /** The indexes of the sets of the type `list:set` that have this one. */
  listIndexes(): number[] {
    const hasThis = ({ body }: Answer): boolean =>
      attribute(body, Top.elements)?.includes(`${this.#name}\0`) === true;
    return this.#otherHeaders()
      .filter((body) => textAttribute(body, Top.type) === 'list:set')
      .filter((body) => this.#list(0, textAttribute(body, Top.name)).some(hasThis))
      .map((body) => attribute(body, Top.index)?.readUInt16BE() ?? -1);
  }

  /** Before its swap, an updater fills a spare set: one of the same type that no rule uses. That takes longer than a dump. */
  mayDump(): boolean {
    if (!this.#isLockedByDump) return true;
    const [text, nowMs] = [this.#describeSpares(), performance.now()];
    if (text !== this.#spares.text) this.#spares = { text, changedAtMs: nowMs };
    this.#deferredAtMs ??= nowMs;
    if (text !== '' && nowMs < deferredUntil(this.#deferredAtMs, this.#spares.changedAtMs))
      return false;
    this.#deferredAtMs = null;
    return true;
  }

  /** The kernel refuses `ipset swap` and `destroy` during a dump, so all pages are read before they are decoded. */
  *dump(elementsMax: number, visit: ElementVisitor): Generator<void, boolean> {
    if (this.#count > elementsMax) return false;
    for (const page of this.#list(0)) {
      const list = attribute(page.body, Top.elements) ?? Buffer.alloc(0);
      forEachAttribute(list, 0, list.length, (_, start, end) => {
        const [key, element] = readElement(list, start, end, page);
        visit(element, key);
      });
      yield;
    }
    return true;
  }

  /** Its dump goes bucket by bucket, and skips nothing. */
  confirmAbsent(keys: readonly string[]): readonly string[] {
    return keys;
  }

  /** Without NLM_F_EXCL the commands work as with `-exist`. */
  write(writes: readonly ElementWrite[]): ReadonlyMap<string, number> {
    const nowMs = performance.now();
    // A network with and without `nomatch` has two keys here, but is one element in the kernel. So the deletes go first.
    const ordered = writes.toSorted(
      (a, b) => Number(a.element !== null) - Number(b.element !== null),
    );
    for (const [sequence, { key, element }] of ordered.entries()) {
      if (element === null) this.#ownDeletes += 1;
      this.#socket.add({ type: element ? Command.add : Command.delete, sequence }, (writer) => {
        this.#writeName(writer);
        const nest = writer.openNest(Top.data);
        writeRaw(writer, key + (element?.value ?? ''));
        if (element && this.#hasTimeouts) {
          const seconds = Math.max(1, Math.round((element.expiresMs - nowMs) / 1000));
          writer.attributeU32(
            Element.timeout | NETWORK_ORDER,
            Number.isFinite(seconds) ? seconds : 0,
          );
        }
        writer.closeNest(nest);
      });
    }
    return new Map([...this.#socket.refusals()].map(([at, errno]) => [ordered[at]!.key, errno]));
  }

  close(): void {
    this.#socket.close();
  }

  /** A set that has shrunk by more than single deletes and expiry explain may have been flushed. */
  #followCount(count: number): void {
    const nowMs = performance.now();
    const share = this.#hasTimeouts ? 0.5 : 0.95;
    if (count < share * (this.#count - this.#ownDeletes))
      this.#refill ??= { startMs: nowMs, changedAtMs: nowMs };
    if (this.#refill && count > this.#count) this.#refill.changedAtMs = nowMs;
    if (this.#refill && nowMs >= deferredUntil(this.#refill.startMs, this.#refill.changedAtMs))
      this.#refill = null;
    [this.#count, this.#ownDeletes] = [count, 0];
  }

  #describeSpares(): string {
    return this.#otherHeaders()
      .filter((body) => textAttribute(body, Top.type) === this.#kind && !isReferenced(body))
      .map((body) => body.toString('latin1'))
      .join();
  }

  /** A list of all sets would lock each of them in turn, so they are read one by one. */
  #otherHeaders(): Buffer[] {
    for (let index = 0; index < indexCount; index += 1) {
      this.#socket.add({ type: Command.nameByIndex }, (writer) => {
        writer.attributeU8(Top.version, VERSION);
        writer.attributeU16(Top.index | NETWORK_ORDER, index);
      });
    }
    const names = this.#socket.allAnswers().map(({ body }) => textAttribute(body, Top.name));
    return names
      .flatMap((name) => (name === this.#name ? [] : this.#list(LIST_HEADER, name)))
      .map(({ body }) => body);
  }

  #list(flags: number, name = this.#name): Answer[] {
    this.#socket.add({ type: Command.list, flags: NLM_F_DUMP }, (writer) => {
      this.#writeName(writer, name);
      writer.attributeU32(Top.flags | NETWORK_ORDER, flags);
    });
    return this.#socket.allAnswers();
  }

  #writeName(writer: MessageWriter, name = this.#name): void {
    writer.attributeU8(Top.version, VERSION);
    writer.attributeText(Top.name, name);
  }
}

function deferredUntil(startMs: number, changedAtMs: number): number {
  return Math.min(changedAtMs + deferral.quietMs, startMs + deferral.msMax);
}

function headerOf(body: Buffer, type: number): Buffer | undefined {
  return attribute(attribute(body, Top.data), type);
}

function isReferenced(body: Buffer): boolean {
  return Boolean(headerOf(body, Header.references)?.readUInt32BE());
}

function readElement(
  bytes: Buffer,
  from: number,
  to: number,
  { fromMs, untilMs }: Answer,
): [string, KernelElement] {
  let [key, value, seconds] = ['', '', 0];
  forEachAttribute(bytes, from, to, (type, start, end) => {
    // The kernel lists addresses without the flag that it requires of others.
    if (type === Element.address || type === Element.secondAddress)
      bytes[start + 3]! |= NETWORK_ORDER >> 8;
    if (type === Element.timeout) seconds = bytes.readUInt32BE(start);
    else if (type < Element.firstCounter) key += rawAttribute(bytes, start, end);
    else if (type >= Element.firstValue && type < Element.padding)
      value += rawAttribute(bytes, start, end);
  });
  // It rounds down, but never to 0.
  const roundingMs = seconds === 1 ? 1000 : 500;
  const expiresMs =
    seconds === 0 ? Number.POSITIVE_INFINITY : untilMs + (seconds + 1) * 1000 - roundingMs;
  return [key, { value, expiresMs, timeoutMs: 0, errorMs: roundingMs + untilMs - fromMs }];
}
