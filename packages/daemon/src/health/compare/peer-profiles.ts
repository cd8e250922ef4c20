import type { PeerDocuments } from '@raftwall/replicator';
import { PROFILE_DOCUMENT } from './own-profile.ts';
import { decodeProfile, type Profile } from './profile.ts';
import type { ClockReading } from './value-differences.ts';

/** Clocks drift without a change of the digest. */
const refetchMs = 300_000;
const overdueMs = 4_000;

export interface MemberProfile {
  readonly profile: Profile;
  readonly digest: string;
  readonly clock: ClockReading;
  readonly atMs: number;
}

/** The newest profile of each other member, also while it is unreachable. */
export class PeerProfiles {
  readonly known = new Map<string, MemberProfile>();
  readonly #documents: Pick<PeerDocuments, 'fetch'>;
  readonly #failingSinceMs = new Map<string, number>();

  constructor(documents: Pick<PeerDocuments, 'fetch'>) {
    this.#documents = documents;
  }

  /** The members that announce a profile and do not send it. */
  get overdue(): readonly string[] {
    return [...this.#failingSinceMs]
      .filter(([, sinceMs]) => performance.now() - sinceMs > overdueMs)
      .map(([id]) => id);
  }

  /** @param announced The digest of every other member; undefined if it is unreachable or runs an older release. */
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
    for (const id of this.#failingSinceMs.keys())
      if (!due.includes(id)) this.#failingSinceMs.delete(id);
    await Promise.all(due.map((id) => this.#fetch(id)));
  }

  async #fetch(id: string): Promise<void> {
    const startMs = performance.now();
    const answer = decodeProfile((await this.#documents.fetch(id, PROFILE_DOCUMENT)) ?? '');
    if (answer === null) {
      this.#failingSinceMs.set(id, this.#failingSinceMs.get(id) ?? startMs);
      return;
    }
    const [{ profile, digest, wallClockMs }, atMs] = [answer, performance.now()];
    this.#failingSinceMs.delete(id);
    this.known.set(id, {
      profile,
      digest,
      atMs,
      clock: { id, minMs: wallClockMs - atMs, maxMs: wallClockMs - startMs },
    });
  }
}
