import { FlowCodecError } from '../errors.ts';

/** Longest run that is spread: longer than any stored flow. */
const BYTES_MAX = 256;

/**
 * Spreads bytes over ASCII characters, seven bits in each, the highest first and the last one filled up with zeros; the order of
 * runs stays. LevelDB's binding hands out a text in a third of the time that it takes to make a buffer (ADR 13).
 */
export class SeptetWriter {
  readonly #buffer: Uint8Array;
  readonly #start: number;
  /** Views by length, since making one for each run costs more than filling it. */
  readonly #views: Uint8Array[];

  /** @param prefix Characters before each run. */
  constructor(prefix: readonly number[] = []) {
    const buffer = new Uint8Array(prefix.length + Math.ceil((8 * BYTES_MAX) / 7));
    buffer.set(prefix);
    this.#buffer = buffer;
    this.#start = prefix.length;
    this.#views = Array.from({ length: buffer.length + 1 }, (_, end) => buffer.subarray(0, end));
  }

  /** The characters of the bytes from `start` to before `end`, valid until the next call. @throws {FlowCodecError} If those are more than 256. */
  write(bytes: Uint8Array, start: number, end: number): Uint8Array {
    if (end - start > BYTES_MAX) throw new FlowCodecError(start, 'record is too long');
    const buffer = this.#buffer;
    let length = this.#start;
    let held = 0;
    let bits = 0;
    for (let at = start; at < end; at += 1) {
      held = (held << 8) | bytes[at]!;
      for (bits += 8; bits >= 7; bits -= 7) buffer[length++] = (held >> (bits - 7)) & 0x7f;
    }
    if (bits > 0) buffer[length++] = (held << (7 - bits)) & 0x7f;
    return this.#views[length]!;
  }
}

/**
 * Gathers the bytes of a text from its character `start` on.
 *
 * @returns the offset behind them in `into`.
 * @throws {FlowCodecError} If {@link SeptetWriter} has not written that, or there is no room for it.
 */
export function readSeptets(text: string, start: number, into: Uint8Array, offset: number): number {
  let end = offset;
  let held = 0;
  let bits = 0;
  let seen = 0;
  for (let at = start; at < text.length; at += 1) {
    const character = text.charCodeAt(at);
    seen |= character;
    held = (held << 7) | character;
    bits += 7;
    if (bits < 8) continue;
    bits -= 8;
    into[end++] = held >> bits;
  }
  const isFilledUp = bits < 7 && (held & ((1 << bits) - 1)) === 0;
  if (seen > 0x7f || !isFilledUp) throw new FlowCodecError(offset, 'record is not made of septets');
  if (end > into.length) throw new FlowCodecError(offset, 'record is too long');
  return end;
}
