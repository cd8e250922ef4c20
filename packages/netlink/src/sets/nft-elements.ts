import { attribute } from '../host/nftables-reader.ts';
import type { MessageWriter } from '../socket/message-writer.ts';
import type { ElementWrite, KernelElement } from './kernel-set.ts';
import {
  expressionNames,
  harmlessExpressions,
  type NftLayout,
  statefulReason,
  statementsOf,
} from './nft-layout.ts';
import { type Answer, forEachAttribute, rawAttribute, writeRaw } from './set-socket.ts';

// linux/netfilter/nf_tables.h.
const ELEMENTS = 3;
const Field = {
  key: 1,
  data: 2,
  flags: 3,
  timeout: 4,
  expiration: 5,
  userData: 6,
  expression: 7,
  object: 9,
  keyEnd: 10,
  expressions: 11,
} as const;
const Flag = { rangeEnd: 1, catchAll: 2 } as const;
/** An element may seem to have this much more time than its timeout: the firewalls' clocks are corrected only from a difference of 150 ms. */
const clockErrorMs = 300;

/** An element as the kernel lists it. The key of a range has both ends, and that of the catch-all element is empty. */
export interface Listed {
  readonly key: string;
  readonly isEnd: boolean;
  readonly element: KernelElement;
  readonly unsupported: string | null;
}

export function readElements(
  { body, fromMs, untilMs }: Answer,
  { keyBytes, defaultTimeoutMs }: Pick<NftLayout, 'keyBytes' | 'defaultTimeoutMs'>,
): Listed[] {
  const bytes = attribute(body, ELEMENTS) ?? Buffer.alloc(0);
  const listed: Listed[] = [];
  forEachAttribute(bytes, 0, bytes.length, (_, from, to) => {
    const element = {
      value: '',
      expiresMs: Number.POSITIVE_INFINITY,
      timeoutMs: defaultTimeoutMs,
      errorMs: untilMs - fromMs,
      statements: 0,
      state: '',
    };
    const it = { key: '', isEnd: false, element, unsupported: null as string | null };
    forEachAttribute(bytes, from, to, (type, start, end) => {
      switch (type) {
        case Field.key:
        case Field.keyEnd:
          it.key += bytes.toString('latin1', start + 4, start + 4 + keyBytes);
          break;
        case Field.data:
        case Field.userData:
        case Field.object:
          element.value += rawAttribute(bytes, start, end);
          break;
        case Field.flags:
          it.isEnd = (bytes.readUInt32BE(start) & Flag.rangeEnd) !== 0;
          break;
        case Field.timeout:
          element.timeoutMs = bytes.readUIntBE(start + 2, 6);
          break;
        case Field.expiration:
          element.expiresMs = untilMs + bytes.readUIntBE(start + 2, 6);
          break;
        case Field.expression:
        case Field.expressions: {
          const names = expressionNames(bytes.subarray(from, to), Field);
          it.unsupported = statefulReason(names);
          element.statements = statementsOf(names);
          element.state = rawAttribute(bytes, start, end);
        }
      }
    });
    listed.push(it);
  });
  return listed;
}

/** Joins the two halves of each range. The last one may have no end, and an end may have outlived its start. */
export function byKey(listed: Listed[], { hasPairs }: NftLayout): Map<string, KernelElement> {
  const elements = new Map<string, KernelElement>();
  if (hasPairs)
    listed.sort((a, b) =>
      a.key === b.key ? Number(b.isEnd) - Number(a.isEnd) : a.key < b.key ? -1 : 1,
    );
  for (const [at, { key, isEnd, element }] of listed.entries()) {
    const next = hasPairs && key !== '' ? listed[at + 1] : undefined;
    if (!isEnd && next?.isEnd !== false) elements.set(key + (next?.key ?? ''), element);
  }
  return elements;
}

export function writeElement(
  writer: MessageWriter,
  layout: NftLayout,
  key: string,
  element: ElementWrite['element'],
): void {
  const [start, end] = [key.slice(0, layout.keyBytes), key.slice(layout.keyBytes)];
  const list = writer.openNest(ELEMENTS);
  let item = writer.openNest(1);
  if (key === '') writer.attributeU32(Field.flags, Flag.catchAll);
  else writeKey(writer, Field.key, start);
  if (element !== null) writeContent(writer, layout, element);
  if (end !== '' && layout.hasPairs) {
    writer.closeNest(item);
    item = writer.openNest(1);
    writer.attributeU32(Field.flags, Flag.rangeEnd);
  }
  if (end !== '') writeKey(writer, layout.hasPairs ? Field.key : Field.keyEnd, end);
  writer.closeNest(item);
  writer.closeNest(list);
}

function writeContent(
  writer: MessageWriter,
  { defaultTimeoutMs, ruleStatements }: NftLayout,
  { value, expiresMs, timeoutMs, statements, state }: NonNullable<ElementWrite['element']>,
): void {
  const writeMs = (field: number, ms: number): void =>
    writer.attributeU64(field, Math.floor(ms / 2 ** 32), ms % 2 ** 32);
  writeRaw(writer, value);
  if (state) writeRaw(writer, state);
  else if (ruleStatements !== null) writeStatements(writer, statements ?? ruleStatements);
  if (Number.isFinite(expiresMs)) {
    // An expiration of less than one tick would mean the whole timeout.
    const leftMs = Math.max(20, Math.round(expiresMs - performance.now()));
    writeMs(Field.timeout, leftMs > timeoutMs + clockErrorMs ? leftMs : timeoutMs);
    if (leftMs < timeoutMs) writeMs(Field.expiration, leftMs);
  } else if (defaultTimeoutMs > 0) writeMs(Field.timeout, 0);
}

/** A rule counts only in an element that has had a counter from the start. */
function writeStatements(writer: MessageWriter, statements: number): void {
  const names = harmlessExpressions.filter((_, at) => statements & (1 << at));
  // Linux 5.10 knows only the attribute for a single one.
  const list = names.length > 1 ? writer.openNest(Field.expressions) : null;
  for (const name of names) {
    const item = writer.openNest(list === null ? Field.expression : 1);
    writer.attributeText(1, name);
    writer.closeNest(item);
  }
  if (list !== null) writer.closeNest(list);
}

/** What a map's element leads to, without its comment. Empty in a set. */
export function dataOf({ value }: KernelElement): string {
  const bytes = Buffer.from(value, 'latin1');
  return (attribute(bytes, Field.data) ?? attribute(bytes, Field.object))?.toString('latin1') ?? '';
}

function writeKey(writer: MessageWriter, field: number, key: string): void {
  const nest = writer.openNest(field);
  writer.attributeBytes(1, Buffer.from(key, 'latin1'), key.length);
  writer.closeNest(nest);
}
