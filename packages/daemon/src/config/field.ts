import type { Faults, KeyPath } from './fault.ts';
import { nearest } from './nearest.ts';

/** One key of the configuration: what it means, what it allows, what it is when absent. */
export interface Field<T> {
  /** One sentence for the reference. */
  readonly summary: string;
  /** What is allowed, in words, for faults and for the reference. */
  readonly allowed: string;
  /** Whether absence is a fault. */
  readonly required: boolean;
  /** The default as people write it; null when there is none. */
  readonly defaultText: string | null;
  /** The keys below, for the reference. */
  readonly children: Readonly<Record<string, Field<unknown>>> | null;
  /** Value of an absent key; never called when `required`. */
  absent(at: KeyPath, faults: Faults): T;
  /** @returns The value, or undefined after having reported why there is none. */
  read(value: unknown, at: KeyPath, faults: Faults): T | undefined;
}

/** The part of a field that differs from kind to kind. */
export interface Reader<T> {
  readonly allowed: string;
  readonly children?: Readonly<Record<string, Field<unknown>>>;
  read(value: unknown, at: KeyPath, faults: Faults): T | undefined;
}

/** A key that must be written. */
export function required<T>(summary: string, reader: Reader<T>): Field<T> {
  return {
    summary,
    allowed: reader.allowed,
    required: true,
    defaultText: null,
    children: reader.children ?? null,
    absent: () => {
      throw new TypeError('A required key has no default');
    },
    read: reader.read,
  };
}

/** A key with a default; the default goes through the reader, so it cannot be an invalid one. */
export function defaulted<T>(summary: string, reader: Reader<T>, value: unknown): Field<T> {
  return {
    ...required(summary, reader),
    required: false,
    defaultText: JSON.stringify(value),
    absent: (at, faults) => reader.read(value, at, faults) as T,
  };
}

/** A key whose absence means null. */
export function optional<T>(summary: string, reader: Reader<T>): Field<T | null> {
  return {
    ...(required(summary, reader) as Field<T | null>),
    required: false,
    absent: () => null,
  };
}

/** What a mapping of fields reads to: faulty keys are missing. */
export type Draft<F> = { [K in keyof F]?: F[K] extends Field<infer T> ? T : never };

/** A mapping with exactly these keys, in any letter case; an unknown key is a fault that names the nearest known one. */
export function mapping<F extends Readonly<Record<string, Field<unknown>>>>(
  fields: F,
): Reader<Draft<F>> {
  const allowed = `a mapping with ${Object.keys(fields).join(', ')}`;
  return {
    allowed,
    children: fields,
    read(value, at, faults) {
      if (!isMapping(value)) {
        faults.add(at, `is ${describe(value)}`, allowed);
        return undefined;
      }
      reportUnknown(value, fields, { at, faults });
      return readKeys(value, fields, { at, faults });
    },
  };
}

interface Place {
  readonly at: KeyPath;
  readonly faults: Faults;
}

function readKeys<F extends Readonly<Record<string, Field<unknown>>>>(
  value: Readonly<Record<string, unknown>>,
  fields: F,
  { at, faults }: Place,
): Draft<F> {
  const result: Record<string, unknown> = {};
  const written = new Map(Object.entries(value).map(([key, it]) => [key.toLowerCase(), it]));
  for (const [key, field] of Object.entries(fields)) {
    const path = [...at, key];
    const given = written.get(key.toLowerCase());
    if (given !== undefined && !isEmptySection(given, field)) {
      const read = readFilledIn(field, given, { at: path, faults });
      if (read !== undefined) result[key] = read;
    } else if (field.required) {
      faults.add(path, 'is missing', field.allowed);
    } else {
      result[key] = field.absent(path, faults);
    }
  }
  return result as Draft<F>;
}

/** `raftwall import` writes FILL-IN where it does not know a value. No key accepts it. */
function readFilledIn<T>(
  reader: Pick<Reader<T>, 'allowed' | 'read'>,
  value: unknown,
  { at, faults }: Place,
): T | undefined {
  if (typeof value !== 'string' || !/\bFILL-IN\b/i.test(value)) {
    return reader.read(value, at, faults);
  }
  faults.add(at, `is ${describe(value)}, a placeholder that must be replaced`, reader.allowed);
  return undefined;
}

/** A section of which every line was taken out or made a comment: YAML reads null. */
function isEmptySection(value: unknown, { children, defaultText }: Field<unknown>): boolean {
  return value === null && children !== null && defaultText !== null;
}

function reportUnknown(
  value: Readonly<Record<string, unknown>>,
  fields: Readonly<Record<string, Field<unknown>>>,
  { at, faults }: Place,
): void {
  const known = Object.keys(fields);
  for (const key of Object.keys(value)) {
    if (known.some((it) => it.toLowerCase() === key.toLowerCase())) continue;
    faults.add([...at, key], `is not a known key${hintFor(key, known)}`, known.join(', '));
  }
}

function hintFor(key: string, known: readonly string[]): string {
  // The manual and the messages name a nested key in this way.
  if (known.some((it) => key.startsWith(`${it}.`))) {
    const nested = key
      .split('.')
      .reduceRight((inner, name) => `{ ${name}: ${inner} }`, 'VALUE')
      .slice(2, -2);
    return `. A dot stands for a nested key, so write "${nested}"`;
  }
  const guess = nearest(key, known);
  return guess === null ? '' : `, did you mean ${guess}?`;
}

/** Bounds of a list. */
export interface ListBounds {
  readonly min: number;
  readonly max: number;
}

/** A list of at least `min` and at most `max` things. One unreadable thing makes the list unreadable, so that indexes stay true. */
export function list<T>(item: Reader<T>, { min, max }: ListBounds): Reader<readonly T[]> {
  const allowed = `a list of ${min} to ${max} entries, each ${item.allowed}`;
  return {
    allowed,
    ...(item.children === undefined ? {} : { children: item.children }),
    read(written, at, faults) {
      if (written === null) {
        faults.add(at, 'is empty', allowed);
        return undefined;
      }
      const value = entriesOf(written);
      if (value.length < min || value.length > max) {
        faults.add(at, `has ${value.length} entries`, `${min} to ${max} entries`);
        return undefined;
      }
      const read = value.map((element, index) =>
        readFilledIn(item, element, { at: [...at, index], faults }),
      );
      const present = read.filter((element) => element !== undefined);
      return present.length === read.length ? present : undefined;
    },
  };
}

/** A list may be written without brackets: one value, or several with commas between them. */
function entriesOf(value: unknown): readonly unknown[] {
  if (Array.isArray(value)) return value;
  return typeof value === 'string' ? value.split(',').map((it) => it.trim()) : [value];
}

/** A single value as it was typed, without spaces around it; empty for a list, a mapping or no value. */
export function textOf(value: unknown): string {
  return typeof value === 'object' || value === undefined ? '' : String(value).trim();
}

/** A value as a fault names it, short. */
export function describe(value: unknown): string {
  if (value === null || value === undefined) return 'empty';
  if (Array.isArray(value)) return 'a list';
  if (typeof value === 'object') return 'a mapping';
  const text = JSON.stringify(value) ?? String(value);
  return text.length > 60 ? `${text.slice(0, 57)}...` : text;
}

/** Whether a value has keys. */
export function isMapping(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
