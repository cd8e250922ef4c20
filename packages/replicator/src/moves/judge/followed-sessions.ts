import type { FlowFields } from '@raftwall/flow-table';
import { type Endpoint, type EntryLookup, type SessionCounter, serviceKey } from './port.ts';
import { noCounts, type SessionCounts, sumOf } from './session-history.ts';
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
  #services: readonly Endpoint[] = [];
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

  start(services: readonly Endpoint[] = []): Promise<void> {
    const ids = this.#present.flatMap((it) => it.ids);
    this.#services = services;
    return this.#dependencies.counter.watch(ids, services);
  }

  /** @returns the counts in the order of the entries, and then of the services */
  async read(): Promise<readonly SessionCounts[]> {
    const { sessions, services } = await this.#dependencies.counter.read();
    await this.#watchNewEntries();
    return [
      ...this.#sessions.map((it) =>
        sumOf((it?.ids ?? []).map((id) => sessions.get(id) ?? noCounts())),
      ),
      ...this.#services.map((it) => services.get(serviceKey(it)) ?? noCounts()),
    ];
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
