import type { PeerCalls } from '@raftwall/replicator';
import type { Profile } from './profile.ts';
import { memberProfile } from './topics.ts';
import type { ClockReading } from './value-differences.ts';

/** Clocks drift without a change of the digest. */
const refetchMs = 300_000;

export interface MemberProfile {
  readonly profile: Profile;
  readonly digest: string;
  readonly clock: ClockReading;
  readonly atMs: number;
}

/** The newest profile of each other member, also while it is unreachable. */
export class PeerProfiles {
  readonly known = new Map<string, MemberProfile>();
  readonly #calls: PeerCalls;
  readonly #silent = new Set<string>();

  constructor(calls: PeerCalls) {
    this.#calls = calls;
  }

  /** The members that announce a new profile and do not send it. */
  get silent(): readonly string[] {
    return [...this.#silent];
  }

  /** @param announced The digest of every other member; undefined if it is unreachable or has no profile yet. */
  async update(
    announced: ReadonlyMap<string, string | undefined>,
    isUrgent: boolean,
  ): Promise<void> {
    for (const id of this.known.keys()) if (!announced.has(id)) this.known.delete(id);
    const due = [...announced].flatMap(([id, digest]) => {
      const known = this.known.get(id);
      const isCurrent =
        known && known.digest === digest && performance.now() - known.atMs < refetchMs;
      return digest === undefined || (isCurrent && !isUrgent) ? [] : id;
    });
    for (const id of this.#silent) if (!due.includes(id)) this.#silent.delete(id);
    await Promise.all(due.map((id) => this.#fetch(id, announced.get(id))));
  }

  async #fetch(id: string, announced: string | undefined): Promise<void> {
    const startMs = performance.now();
    const answer = await this.#calls.ask(id, memberProfile, undefined);
    if (answer === null) {
      if (this.known.get(id)?.digest !== announced) this.#silent.add(id);
      return;
    }
    const [{ profile, digest, wallClockMs }, atMs] = [answer, performance.now()];
    this.#silent.delete(id);
    this.known.set(id, {
      profile,
      digest,
      atMs,
      clock: { id, minMs: wallClockMs - atMs, maxMs: wallClockMs - startMs },
    });
  }
}
