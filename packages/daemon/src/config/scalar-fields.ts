import { isAbsolute, normalize } from 'node:path';
import { listText } from '@raftwall/replicator/wording';
import { describe, type Reader, textOf } from './field.ts';
import { nearest } from './nearest.ts';

/** `true` or `false`, also as yes and no, on and off, 1 and 0. */
export const flag: Reader<boolean> = {
  allowed: 'true or false',
  read(value, at, faults) {
    if (/^(true|yes|y|on|1)$/i.test(textOf(value))) return true;
    if (/^(false|no|n|off|0)$/i.test(textOf(value))) return false;
    faults.add(at, `is ${describe(value)}`, flag.allowed);
    return undefined;
  },
};

/** A name that also serves in file names, metrics and frames. */
export const identifier: Reader<string> = {
  allowed: '1 to 63 letters, digits, "-", "_" or ".", beginning with a letter or digit',
  read(value, at, faults) {
    if (/^[A-Za-z0-9][A-Za-z0-9_.-]{0,62}$/.test(textOf(value))) return textOf(value);
    faults.add(at, `is ${describe(value)}`, identifier.allowed);
    return undefined;
  },
};

/** A keepalived name: one word, as it stands in the notify FIFO between quotes. */
export const vrrpName: Reader<string> = {
  allowed: 'the name as written in keepalived.conf, without spaces and quotes',
  read(value, at, faults) {
    if (/^[^\s"]{1,255}$/.test(textOf(value))) return textOf(value);
    faults.add(at, `is ${describe(value)}`, vrrpName.allowed);
    return undefined;
  },
};

type Suffixes = readonly (readonly [pattern: RegExp, factor: number])[];

const millisecondsPerSuffix: Suffixes = [
  [/^(ms|msecs?|milliseconds?)$/, 1],
  [/^(s|secs?|seconds?)$/, 1000],
  [/^(m|mins?|minutes?)$/, 60_000],
  [/^(h|hours?)$/, 3_600_000],
  [/^(d|days?)$/, 86_400_000],
];

/** The suffixes of each unit with their factors. A size's single letter is binary, as in systemd. */
const suffixes: Readonly<Record<string, Suffixes>> = {
  milliseconds: millisecondsPerSuffix,
  seconds: millisecondsPerSuffix.map(([pattern, ms]) => [pattern, ms / 1000]),
  bytes: [
    [/^(b|bytes?)$/, 1],
    [/^k(ib?)?$/, 2 ** 10],
    [/^m(ib?)?$/, 2 ** 20],
    [/^g(ib?)?$/, 2 ** 30],
    [/^kb$/, 1e3],
    [/^mb$/, 1e6],
    [/^gb$/, 1e9],
  ],
  entries: [
    [/^k$/, 1e3],
    [/^m$/, 1e6],
  ],
};

/** A number in any of YAML's notations, quoted or not, with digit groups or a suffix of `unit`; NaN if it is none. */
export function numberOf(value: unknown, unit = ''): number {
  const typed = textOf(value).toLowerCase();
  // A single comma could be a decimal comma.
  const isGrouped = /^(\d+(_\d+)+|\d{1,3}(,\d{3}){2,}|\d{1,3}( \d{3})+)$/.test(typed);
  const text = isGrouped ? typed.replace(/\D/g, '') : typed;
  const [, amount, suffix = ''] = /^(\d+(?:\.\d+)?|\.\d+)\s*([a-z]+)$/.exec(text) ?? [];
  const factor = suffixes[unit]?.find(([pattern]) => pattern.test(suffix))?.[1];
  // Rounding removes the binary error of 1.1 * 1000.
  if (factor !== undefined) return Number((Number(amount) * factor).toPrecision(15));
  return text === '' ? Number.NaN : Number(text);
}

/** A whole number from `min` to `max`, of something that `unit` names. */
export function integer(min: number, max: number, unit = ''): Reader<number> {
  const allowed = `a whole number from ${min} to ${max}${unit === '' ? '' : ` (${unit})`}`;
  return {
    allowed,
    read(value, at, faults) {
      const number = numberOf(value, unit);
      if (Number.isInteger(number) && number >= min && number <= max) return number;
      faults.add(at, `is ${describe(value)}`, allowed);
      return undefined;
    },
  };
}

/** One of a few words, in any letter case. */
export function oneOf<const T extends string>(words: readonly T[]): Reader<T> {
  const allowed = listText(words, 'or');
  return {
    allowed,
    read(value, at, faults) {
      const word = words.find((known) => known.toLowerCase() === textOf(value).toLowerCase());
      if (word !== undefined) return word;
      const guess = typeof value === 'string' ? nearest(value, words) : null;
      const hint = guess === null ? '' : `, did you mean ${guess}?`;
      faults.add(at, `is ${describe(value)}${hint}`, allowed);
      return undefined;
    },
  };
}

/** NAME_MAX of Linux. */
const nameBytesMax = 255;

/** An absolute path of at most `bytesMax` bytes, normalized. */
export function absolutePath(bytesMax = 4095): Reader<string> {
  const allowed = `an absolute path of at most ${bytesMax} bytes`;
  return {
    allowed,
    read(value, at, faults) {
      if (typeof value === 'string' && isAbsolute(value) && !value.includes('\0')) {
        const path = normalize(value);
        const hasLongName = path.split('/').some((it) => Buffer.byteLength(it) > nameBytesMax);
        if (hasLongName) {
          faults.add(at, `is ${describe(value)}`, `names of at most ${nameBytesMax} bytes`);
          return undefined;
        }
        if (Buffer.byteLength(path) <= bytesMax) return path;
      }
      faults.add(at, `is ${describe(value)}`, allowed);
      return undefined;
    },
  };
}
