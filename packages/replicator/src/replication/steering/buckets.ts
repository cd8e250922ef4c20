import { bucketCount } from '../../cluster/log/steering-map.ts';

/** Part of the protocol between firewalls. */
export const bucketSeed = 1;

/** The bucket of an outside host, as nftables' `jhash` computes it: Bob Jenkins' lookup3. @param address 4 or 16 bytes */
export function bucketOf(address: Uint8Array): number {
  const view = new DataView(address.buffer, address.byteOffset, address.length);
  const words = new Uint32Array(3).fill(0xdeadbeef + address.length + bucketSeed);
  if (address.length > 12) {
    for (const at of words.keys()) words[at]! += view.getUint32(4 * at, true);
    for (const [step, bits] of [4, 6, 8, 16, 19, 4].entries()) {
      const [a, b, c] = [step % 3, (step + 1) % 3, (step + 2) % 3];
      words[a] = (words[a]! - words[c]!) ^ rotate(words[c]!, bits);
      words[c]! += words[b]!;
    }
  }
  words[0]! += view.getUint32(address.length - 4, true);
  for (const [step, bits] of [14, 11, 25, 16, 4, 14, 24].entries()) {
    const [to, from] = [(step + 2) % 3, words[(step + 1) % 3]!];
    words[to] = (words[to]! ^ from) - rotate(from, bits);
  }
  return Math.floor((words[2]! * bucketCount) / 2 ** 32);
}

export function countOf(owners: readonly number[], slot: number): number {
  return owners.filter((it) => it === slot).length;
}

/** Rendezvous hashing: firewalls that see the same candidates choose alike, and the loss of another candidate changes nothing. */
export function successorOf(bucket: number, slots: readonly number[]): number {
  const weightOf = (slot: number): number =>
    bucketOf(Uint8Array.of(bucket, slot, 0, 0)) + slot / 256;
  return slots.reduce((best, slot) => (weightOf(slot) > weightOf(best) ? slot : best));
}

/** `slot` takes buckets from the largest givers, unless it has nearly its share. No other bucket moves. */
export function withShare(
  owners: readonly number[],
  slot: number,
  givers: readonly number[],
): readonly number[] {
  const pool = owners.filter((it) => it === slot || givers.includes(it)).length;
  const share = Math.floor(pool / (givers.length + 1));
  const result = [...owners];
  if (countOf(owners, slot) >= 0.75 * share) return owners;
  while (countOf(result, slot) < share) {
    const largest = givers.reduce((a, b) => (countOf(result, b) > countOf(result, a) ? b : a));
    result[result.lastIndexOf(largest)] = slot;
  }
  return result;
}

function rotate(word: number, bits: number): number {
  return (word << bits) | (word >>> (32 - bits));
}
