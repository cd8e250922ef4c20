import { allBuckets, bucketOf } from '@raftwall/replicator';
import { networkBytes, type Prefix } from '../config/ip.ts';
import type { RulesetTexts } from '../rules/rule-lines.ts';
import { inSlices } from '../runtime/pacing.ts';
import { type InsideDnat, insideDnats } from './dnat-hosts.ts';

/** `own`: an address of this firewall that is no VIP. `home`: any other that is not hashed. */
export type PlaceOf = (address: Uint8Array) => 'own' | 'home' | 'outside';

/** The buckets that the operator's DNAT rules need tied. With them, even the first packet of such a flow is answered. */
export class ExpectedTies {
  readonly #inside: readonly string[];
  readonly #placeOf: PlaceOf;
  #texts: RulesetTexts | null = null;
  #dnats: readonly InsideDnat[] = [];

  constructor(inside: readonly string[], placeOf: PlaceOf) {
    this.#inside = inside;
    this.#placeOf = placeOf;
  }

  /** One call at a time. The routes are looked up in each. */
  async find(texts: RulesetTexts | null): Promise<ReadonlySet<number>> {
    if (texts !== null && texts !== this.#texts)
      this.#dnats = await inSlices(insideDnats(texts, this.#inside));
    this.#texts = texts;
    const buckets = new Set<number>();
    await inSlices(this.#buckets(), (some) => {
      for (const it of some) buckets.add(it);
    });
    return buckets;
  }

  *#buckets(): Generator<readonly number[]> {
    const placeOf = ({ bytes }: Prefix): string => this.#placeOf(bytes);
    for (const { destinations, targets, sources, namesInsideInterface } of this.#dnats) {
      if (targets.length > 0 && targets.every((it) => placeOf(it) === 'own')) continue;
      // A port forward is often written without an interface, and meant only for outside clients.
      const isForInside = namesInsideInterface || sources.some((it) => placeOf(it) !== 'outside');
      if (destinations === null && isForInside) yield allBuckets;
      for (const it of [...(destinations ?? []), ...targets])
        yield placeOf(it) === 'outside' ? bucketsOf(it) : [];
    }
  }
}

function bucketsOf(prefix: Prefix): readonly number[] {
  const [network, last] = [networkBytes(prefix), prefix.bytes.length - 1];
  const length = 2 ** (8 * network.length - prefix.bits);
  if (length > 256) return allBuckets;
  return Array.from({ length }, (_, at) => bucketOf(network.with(last, network[last]! + at)));
}
