import { Buffer } from 'node:buffer';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { EntryType } from '../core/types.ts';
import type { StateMachine } from '../ports.ts';

/** Lets a member forget the old part of its log. The state is saved as a list of items, each a JSON value. */
export interface StateSnapshots<Item> {
  /** The whole state as it is now. As JSON, it must be under 512 MB. */
  readonly save: () => Iterable<Item>;
  /** Replaces the whole state with what `save` returned, on this member or on another. */
  readonly restore: (items: Item[]) => void;
}

/** A command as the data of a log entry. */
export function encodeCommand(command: unknown): Uint8Array {
  return Buffer.from(JSON.stringify(command));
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
    // Every item is encoded before this returns, because the next command may change it.
    snapshot: () =>
      Array.from(snapshots.save(), (item) => Buffer.from(`${JSON.stringify(item)}\n`)),
    restore: async (_meta, content) => {
      const lines = (await text(Readable.from(content))).split('\n').slice(0, -1);
      snapshots.restore(lines.map((line) => JSON.parse(line)));
    },
  };
}
