import { isAbsolute } from 'node:path';
import { defaulted, describe, list, optional, type Reader } from './field.ts';
import { integer } from './scalar-fields.ts';

export interface FailoverOptions {
  /** A program and its first arguments. */
  readonly hook: readonly string[] | null;
  readonly timeoutMs: number;
}

const word: Reader<string> = {
  allowed: 'text; put a number in quotes',
  read(value, at, faults) {
    if (typeof value === 'string' && !value.includes('\0')) return value;
    faults.add(at, `is ${describe(value)}`, word.allowed);
    return undefined;
  },
};
const words = list(word, { min: 1, max: 32 });

const command: Reader<readonly string[]> = {
  allowed: 'an absolute path, or a list of that path and up to 31 arguments',
  read(value, at, faults) {
    const isText = typeof value === 'string';
    const read = words.read(isText ? [value] : value, at, faults);
    if (read?.[0] === undefined) return undefined;
    // No shell would split it.
    if (isAbsolute(read[0]) && !(isText && /\s/.test(value))) return read;
    faults.add(at, `names the program ${describe(read[0])}`, command.allowed);
    return undefined;
  },
};

/** Keys of `failover`. */
export const failoverFields = {
  hook: optional(
    'A program that raftwalld runs when this firewall should take or give up the traffic. Its last argument is `take` or `release`. No shell is used.',
    command,
  ),
  timeoutMs: defaulted(
    'After this time the hook is killed, and the call counts as failed.',
    integer(100, 60_000, 'milliseconds'),
    10_000,
  ),
};
