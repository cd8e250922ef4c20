import { randomInt } from 'node:crypto';
import { type FlowKeyProbe, WordHash } from '@raftwall/flow-table';

const secondHash = new WordHash(randomInt(2 ** 32), randomInt(2 ** 32));

/** A set of flow keys, by two hashes of each. With one, 10,000 keys would match two other flows in a table of a million. */
export class KeySet {
  readonly #first = new Set<number>();
  readonly #second = new Set<number>();

  /** About the number of keys. */
  get size(): number {
    return this.#first.size;
  }

  add({ hash, words, length }: FlowKeyProbe): void {
    this.#first.add(hash);
    this.#second.add(secondHash.words(words, 0, length));
  }

  has({ hash, words, length }: FlowKeyProbe): boolean {
    return this.#first.has(hash) && this.#second.has(secondHash.words(words, 0, length));
  }

  clear(): void {
    this.#first.clear();
    this.#second.clear();
  }
}
