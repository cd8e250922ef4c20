import type { Index, NodeId } from '../core/types.ts';
import type { Refusal } from './handshake.ts';
import { type KnownPeer, readPeersFile, writePeersFile } from './peers-file.ts';

/**
 * Remembers each member's incarnation, the identity of its data directory, from the first contact on. A member that returns
 * with another one was wiped or replaced, and may have forgotten votes and entries that others rely on. So it is refused until
 * it is removed and added again, or `forget` is called. Nothing is stored about nodes that are not members.
 */
export class PeerRegistry {
  readonly #file: string | null;
  readonly #known = new Map<NodeId, KnownPeer>();
  /** Members, and the index of the entry that added each, 0 for the first ones. */
  #members: ReadonlyMap<NodeId, Index> = new Map();
  /** The file lacks a change. */
  #isDirty = false;
  #writing: Promise<void> = Promise.resolve();

  /** @param file JSON, or null to remember in memory only. */
  constructor(file: string | null) {
    this.#file = file;
  }

  /** @throws {PeersFileError} If the file is there but cannot be read or understood. */
  async load(): Promise<void> {
    if (this.#file === null) return;
    for (const [id, known] of await readPeersFile(this.#file)) this.#known.set(id, known);
  }

  /**
   * Takes the current members, each with the index of the entry that added it, or 0 for an initial member. Peers that were
   * removed or added again are forgotten. That is on disk when the promise resolves.
   */
  async setMembers(members: ReadonlyMap<NodeId, Index>): Promise<void> {
    this.#members = members;
    for (const [peer, known] of this.#known) {
      const joinedAt = members.get(peer);
      // Only a higher index shows that the member was added again. A lower one can come from an older leader that drops the index.
      if (joinedAt === undefined || joinedAt > (known.joinedAt ?? joinedAt)) {
        this.#forget(peer);
      } else if (known.joinedAt === null) this.#known.set(peer, { ...known, joinedAt });
    }
    await this.#save();
  }

  /** Returns null if the peer has its known incarnation, or is not a member. A first contact is on disk before the promise resolves. */
  async check(peer: NodeId, incarnation: string): Promise<Refusal | null> {
    const joinedAt = this.#members.get(peer);
    if (joinedAt === undefined) return null;
    const known = this.#known.get(peer)?.incarnation;
    if (known !== undefined && known !== incarnation) {
      return {
        reason: 'incarnation',
        detail: `the data directory of ${peer} is ${incarnation}, it was ${known}: remove and add the member again, or forget it`,
      };
    }
    if (known === undefined) {
      this.#known.set(peer, { incarnation, joinedAt });
      this.#isDirty = true;
    }
    // This also saves for a known peer: an earlier connection's write may still be running, or may have failed.
    await this.#save();
    return null;
  }

  /** The next incarnation of this peer is trusted again. */
  forget(peer: NodeId): Promise<void> {
    this.#forget(peer);
    return this.#save();
  }

  #forget(peer: NodeId): void {
    if (this.#known.delete(peer)) this.#isDirty = true;
  }

  /** The current state is on disk when the promise resolves, even if earlier writes have failed. */
  #save(): Promise<void> {
    this.#writing = this.#writing.catch(() => undefined).then(() => this.#write());
    return this.#writing;
  }

  async #write(): Promise<void> {
    if (this.#file === null || !this.#isDirty) return;
    this.#isDirty = false;
    try {
      await writePeersFile(this.#file, this.#known);
    } catch (error) {
      this.#isDirty = true;
      throw error;
    }
  }
}
