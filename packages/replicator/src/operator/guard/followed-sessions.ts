import type { FlowFields } from '@raftwall/flow-table';
import type { EntryLookup, SessionCounter } from './port.ts';
import { noCounts, type SessionCounts, sides } from './session-history.ts';
import type { SessionEntry } from './session-sample.ts';

export interface FollowedSessionsDependencies {
  readonly counter: Pick<SessionCounter, 'watch' | 'watchAlso' | 'read'>;
  readonly lookup: Pick<EntryLookup, 'idsOf'>;
}

interface Followed {
  readonly flow: FlowFields;
  /** Of each entry that the session has had. */
  readonly ids: number[];
}

/**
 * Counts sessions through the replacement of their conntrack entries. The former MASTER can replace its TCP entries soon after the move
 * (docs/internals/windows.md), and a new entry has the same id only if the kernel happens to reuse the memory.
 */
export class FollowedSessions {
  readonly #sessions: readonly (Followed | null)[];
  readonly #present: readonly Followed[];
  readonly #dependencies: FollowedSessionsDependencies;

  /** @param entries null for a session that this kernel lacks */
  constructor(
    entries: readonly (SessionEntry | null)[],
    dependencies: FollowedSessionsDependencies,
  ) {
    this.#sessions = entries.map((it) => it && { flow: it.flow, ids: [it.id] });
    this.#present = this.#sessions.filter((it) => it !== null);
    this.#dependencies = dependencies;
  }

  start(): Promise<void> {
    return this.#dependencies.counter.watch(this.#present.flatMap(({ ids }) => ids));
  }

  /** @returns the counts in the order of the entries */
  async read(): Promise<readonly SessionCounts[]> {
    const counts = await this.#dependencies.counter.read();
    await this.#watchNewEntries();
    return this.#sessions.map((session) =>
      sumOf((session?.ids ?? []).map((id) => counts.get(id) ?? noCounts())),
    );
  }

  async #watchNewEntries(): Promise<void> {
    const { counter, lookup } = this.#dependencies;
    const currentIds = await lookup.idsOf(this.#present.map(({ flow }) => flow));
    const added: number[] = [];
    for (const [at, { ids }] of this.#present.entries()) {
      const id = currentIds[at] ?? null;
      if (id === null || ids.includes(id)) continue;
      ids.push(id);
      added.push(id);
    }
    if (added.length > 0) await counter.watchAlso(added);
  }
}

function sumOf(entries: readonly SessionCounts[]): SessionCounts {
  const sum = noCounts();
  for (const counts of entries) {
    for (const side of sides) {
      const total = sum[side];
      const { arrived, forwarded, acked, exit } = counts[side];
      total.arrived += arrived;
      total.forwarded += forwarded;
      // The first number of a later entry may be one that an earlier entry has counted.
      total.acked += total.acked === 0 ? acked : Math.max(0, acked - 1);
      total.exit ||= exit;
    }
  }
  return sum;
}
