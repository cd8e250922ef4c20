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
const Command = { list: 0x607, add: 0x609, delete: 0x60a } as const;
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

  constructor(name: string) {
    this.#name = name;
  }

  describe(): SetFacts | null {
    const body = this.#list(LIST_HEADER)[0]?.body;
    if (body === undefined) return null;
    const header = (type: number): Buffer | undefined => attribute(attribute(body, Top.data), type);
    const flags = header(Header.flags)?.readUInt32BE() ?? 0;
    const kind = textAttribute(body, Top.type);
    const mask = header(Header.markMask) ?? header(Header.bitMask)?.subarray(4);
    this.#hasTimeouts = header(Header.timeout) !== undefined;
    this.index = attribute(body, Top.index)?.readUInt16BE() ?? -1;
    this.#count = header(Header.count)?.readUInt32BE() ?? 0;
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
      instance: header(Header.seed)?.toString('hex') ?? '',
      unsupported:
        kind === 'list:set' ? 'it is an ordered list of sets; replicate those instead' : evicts,
      needsPolling: true,
      mayBeSwapped: this.#count > 0 && !this.#hasTimeouts,
    };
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
    for (const [sequence, { key, element }] of writes.entries()) {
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
    return new Map([...this.#socket.refusals()].map(([at, errno]) => [writes[at]!.key, errno]));
  }

  close(): void {
    this.#socket.close();
  }

  #list(flags: number): Answer[] {
    this.#socket.add({ type: Command.list, flags: NLM_F_DUMP }, (writer) => {
      this.#writeName(writer);
      writer.attributeU32(Top.flags | NETWORK_ORDER, flags);
    });
    return this.#socket.allAnswers();
  }

  #writeName(writer: MessageWriter): void {
    writer.attributeU8(Top.version, VERSION);
    writer.attributeText(Top.name, this.#name);
  }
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
