import { Unpackr } from 'msgpackr';
import { CommandFormatError } from '../../base/errors.ts';

const unpackr = new Unpackr({ useRecords: false, copyBuffers: false });

/** The bytes among its items are views on `data`. @throws {CommandFormatError} */
export function unpackArray(data: Uint8Array): readonly unknown[] {
  let value: unknown;
  try {
    value = unpackr.unpack(data);
  } catch (cause) {
    throw new CommandFormatError(cause instanceof Error ? cause.message : String(cause));
  }
  if (!Array.isArray(value)) throw new CommandFormatError('not an array');
  return value;
}

/** Reads the fields of a command one after the other and says which one is wrong. */
export class FieldReader {
  readonly #fields: readonly unknown[];
  #position = 1;

  constructor(fields: readonly unknown[]) {
    this.#fields = fields;
  }

  get hasMore(): boolean {
    return this.#position < this.#fields.length;
  }

  /** @param missing What an entry means that is older than the field. */
  integer(name: string, missing?: number): number {
    const value = this.#fields[this.#position++] ?? missing;
    if (typeof value === 'number' && Number.isSafeInteger(value) && value >= 0) return value;
    throw new CommandFormatError(`field ${name} is not a number`);
  }

  text(name: string, missing?: string): string {
    const value = this.#fields[this.#position++] ?? missing;
    if (typeof value === 'string') return value;
    throw new CommandFormatError(`field ${name} is not a text`);
  }

  texts(name: string, missing?: readonly string[]): readonly string[] {
    const value = this.#fields[this.#position++] ?? missing;
    if (Array.isArray(value) && value.every((item) => typeof item === 'string')) return value;
    throw new CommandFormatError(`field ${name} is not a list of texts`);
  }

  bytes(name: string, missing?: Uint8Array): Uint8Array {
    const value = this.#fields[this.#position++] ?? missing;
    if (value instanceof Uint8Array) return value;
    throw new CommandFormatError(`field ${name} is not bytes`);
  }
}
