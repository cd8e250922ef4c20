import { randomInt } from 'node:crypto';
import { WordHash } from './word-hash.ts';

interface KeyHashes {
  readonly first: WordHash;
  /** For those who keep hashes in place of keys, and need more than 32 bits. */
  readonly second: WordHash;
}

function drawHashes(drawWord: () => number): KeyHashes {
  return {
    first: new WordHash(drawWord(), drawWord()),
    second: new WordHash(drawWord(), drawWord()),
  };
}

/** The hashes of flow keys in this thread. Strangers choose the flow keys, and random seeds keep them from colliding on purpose. */
export const keyHashes: KeyHashes = drawHashes(() => randomInt(2 ** 32));

/** For a simulation that has to replay. Every table and cache that has keys already becomes unusable. */
export function reseedKeyHashes(drawWord: () => number): void {
  Object.assign(keyHashes, drawHashes(drawWord));
}
