import { Buffer } from 'node:buffer';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { inspect } from 'node:util';
import { EntryType } from '../core/types.ts';
import type { StateMachine } from '../ports.ts';

/** Lets a member forget the old part of its log. The state is saved as a list of items, each a JSON value. */
export interface StateSnapshots<Item> {
  /** The whole state as it is now. As JSON, it must be under 512 MB. */
  readonly save: () => Iterable<Item>;
  /** Replaces the whole state with what `save` returned, on this member or on another. */
  readonly restore: (items: Item[]) => void;
}

/** Whether JSON gives this value back as it is. It would turn a Map into `{}`, a Date into a string, and NaN into null. */
function survivesJson(value: unknown): boolean {
  if (typeof value === 'number') return Number.isFinite(value);
  if (typeof value !== 'object') return typeof value === 'string' || typeof value === 'boolean';
  return (
    value === null ||
    Array.isArray(value) ||
    Object.prototype.toString.call(value) === '[object Object]'
  );
}

/** @throws {TypeError} If JSON would change a part of `whole`. A property that is undefined is left out. */
function toJson(what: string, whole: unknown): string {
  return JSON.stringify(whole, function check(this: Record<string, unknown>, key, value) {
    const original = this[key];
    const isAbsent = original === undefined && key !== '' && !Array.isArray(this);
    if (isAbsent || survivesJson(original)) return value;
    const place = key === '' ? what : `"${key}" in ${what}`;
    throw new TypeError(`${place} must be a JSON value, got ${inspect(original, { depth: 0 })}`);
  });
}

/** A command as the data of a log entry. */
export function encodeCommand(command: unknown): Uint8Array {
  return Buffer.from(toJson('the command', command));
}

/** Every item is encoded before this returns, because the next command may change it. */
function encodeItems(items: Iterable<unknown>): Uint8Array[] {
  if (typeof items !== 'object' || typeof items?.[Symbol.iterator] !== 'function') {
    throw new TypeError('snapshots.save must return a list of items, such as [state]');
  }
  return Array.from(items, (item) => Buffer.from(`${toJson('an item of the snapshot', item)}\n`));
}

const decoder = new TextDecoder();

/**
 * A state machine whose state is in memory: each start restores the newest snapshot, and applies the log behind it. A command is
 * stored as JSON, and a snapshot as one line of JSON for each item. Raft's own entries have no result.
 */
export function jsonStateMachine<Command, Result, Item>(
  apply: (command: Command) => Result,
  snapshots: StateSnapshots<Item> | undefined,
): StateMachine<Result | undefined> {
  const machine: StateMachine<Result | undefined> = {
    appliedIndex: 0,
    appliedConfig: null,
    apply: (entries) =>
      entries.map(({ type, data }) =>
        type === EntryType.normal ? apply(JSON.parse(decoder.decode(data))) : undefined,
      ),
  };
  if (snapshots === undefined) return machine;
  return {
    ...machine,
    snapshot: () => encodeItems(snapshots.save()),
    restore: async (_meta, content) => {
      const lines = (await text(Readable.from(content))).split('\n').slice(0, -1);
      snapshots.restore(lines.map((line) => JSON.parse(line)));
    },
  };
}
