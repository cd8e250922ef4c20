import {
  formatAddress,
  networkBytes,
  type Prefix,
  parseAddress,
  parsePrefix,
} from '../../base/address.ts';

interface Branch<Value> {
  value?: Value;
  /** By the next bit. */
  readonly next: (Branch<Value> | undefined)[];
}

/** Finds the narrowest network that contains an address. */
export class NetworkIndex<Value> {
  readonly #roots = new Map<number, Branch<Value>>();

  /** @param entries By ADDRESS/LENGTH. Of equal networks, the first counts. */
  constructor(entries: Iterable<readonly [string, Value]> = []) {
    for (const [network, value] of entries) this.#add(parsePrefix(network), value);
  }

  find(family: number, bytes: Uint8Array): Value | undefined {
    let found: Value | undefined;
    let branch = this.#roots.get(family);
    for (let bit = 0; branch !== undefined; bit += 1) {
      found = branch.value ?? found;
      branch = branch.next[bitAt(bytes, bit)];
    }
    return found;
  }

  findText(address: string): Value | undefined {
    const { family, bytes } = parseAddress(address);
    return this.find(family, bytes);
  }

  #add({ family, bytes, bits }: Prefix, value: Value): void {
    let branch = this.#roots.get(family) ?? { next: [] };
    this.#roots.set(family, branch);
    for (let bit = 0; bit < bits; bit += 1) {
      const side = bitAt(bytes, bit);
      branch.next[side] ??= { next: [] };
      branch = branch.next[side];
    }
    branch.value ??= value;
  }
}

function bitAt(bytes: Uint8Array, bit: number): number {
  return ((bytes[bit >> 3] ?? 0) >> (7 - (bit & 7))) & 1;
}

/** 192.0.2.0/24 for 192.0.2.7/24. */
export function networkOf(address: string): string {
  const prefix = parsePrefix(address);
  return `${formatAddress(prefix.family, networkBytes(prefix))}/${prefix.bits}`;
}

/** 192.0.2.7 for 192.0.2.7/24. */
export function hostOf(address: string): string {
  return address.split('/', 1)[0]!;
}
