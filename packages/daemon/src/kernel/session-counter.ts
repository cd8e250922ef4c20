import { isIP } from 'node:net';
import { DRILL_TABLE, NFT_FAMILIES } from '@raftwall/netlink/constants';
import { type CountedElement, countedElements, listLinks } from '@raftwall/netlink/internal';
import {
  type Counts,
  type Endpoint,
  type KernelHooks,
  noCounts,
  type SessionCounter,
  type SessionCounts,
  serviceKey,
} from '@raftwall/replicator';
import { ipText } from '../config/ip.ts';
import { inSlices } from '../runtime/pacing.ts';
import { runTool } from '../runtime/tool-output.ts';
import type { IpFamily } from '../steering/nft-text.ts';
import {
  countedSets,
  countingTable,
  directions,
  servicePrefix,
  sessionSets,
  watchAlso,
  watchOnly,
  watchSample,
} from './counting-rules.ts';
import { removeCountingTable } from './counting-table.ts';

/** Counts with an nftables table of its own, so it needs no `nf_conntrack_acct`. */
export class NftSessionCounter implements SessionCounter {
  readonly #families: IpFamily[] = [];
  readonly #names = new Map<number, string>();
  #isLoaded = false;

  constructor({ ipv4, ipv6 }: KernelHooks) {
    if (ipv4.tracks) this.#families.push('ip');
    if (ipv6.tracks) this.#families.push('ip6');
  }

  sample(): Promise<void> {
    return this.#load(watchSample);
  }

  watch(ids: readonly number[], services: readonly Endpoint[]): Promise<void> {
    // They come from another member, and become part of a command.
    const elementsOf = (family: IpFamily): string[] =>
      services
        .filter(({ address }) => isIP(address) === (family === 'ip' ? 4 : 6))
        .map(({ address, port }) => `${address} . ${Number(port)}`);
    return this.#load((family) => watchOnly(family, ids, elementsOf(family)));
  }

  watchAlso(ids: readonly number[]): Promise<void> {
    return this.#load((family) => watchAlso(family, ids));
  }

  async read(): Promise<Counts> {
    const sessions = new Map<number, SessionCounts>();
    const services = new Map<string, SessionCounts>();
    for (const family of this.#families) {
      await this.#readSessions(family, sessions);
      await this.#readServices(family, services);
    }
    return { sessions, services };
  }

  async remove(): Promise<void> {
    for (const family of this.#families) await removeCountingTable(family);
  }

  async #readSessions(family: IpFamily, all: Map<number, SessionCounts>): Promise<void> {
    for (const [side, direction] of directions.entries()) {
      const countsAt = (key: Buffer) => countsOf(all, key.readUInt32BE())[side]!;
      for (const set of sessionSets) {
        await visitElements(family, `${set}_${direction}`, ({ key, packets }) => {
          countsAt(key)[set] = packets;
        });
      }
      await visitElements(family, `exit_${direction}`, ({ key, value }) => {
        countsAt(key).exit = this.#nameOf(value!.readUInt32LE());
      });
    }
  }

  /** A key has the address, the port, the direction and perhaps the outgoing interface. nftables pads each field to four bytes. */
  async #readServices(family: IpFamily, all: Map<string, SessionCounts>): Promise<void> {
    const portAt = family === 'ip' ? 4 : 16;
    for (const set of countedSets) {
      await visitElements(family, servicePrefix + set, ({ key, packets }) => {
        const service = {
          address: ipText(key.subarray(0, portAt)),
          port: key.readUInt16BE(portAt),
        };
        const counts = countsOf(all, serviceKey(service))[key.readUInt8(portAt + 4)]!;
        counts[set] += packets;
        if (set === 'forwarded') counts.exit = this.#nameOf(key.readUInt32LE(portAt + 8));
      });
    }
  }

  async #load(change: (family: IpFamily) => string): Promise<void> {
    // A saved ruleset may have brought the rules of an earlier move.
    if (!this.#isLoaded) await this.remove();
    const tables = this.#isLoaded ? [] : this.#families.map(countingTable);
    const input = [...tables, ...this.#families.map(change)].join('\n');
    const { error } = await runTool('nft', ['-f', '-'], { input });
    if (error !== null) throw new Error(error);
    this.#isLoaded = true;
  }

  /** A takeover may add interfaces, and remove others. */
  #nameOf(index: number): string {
    if (!this.#names.has(index)) {
      this.#names.set(index, `if${index}`);
      for (const link of listLinks()) this.#names.set(link.index, link.name);
    }
    return this.#names.get(index)!;
  }
}

function countsOf<Key>(all: Map<Key, SessionCounts>, key: Key): SessionCounts {
  if (!all.has(key)) all.set(key, noCounts());
  return all.get(key)!;
}

/** Visits each element once, although the kernel may repeat one. */
function visitElements(
  family: IpFamily,
  set: string,
  visit: (element: CountedElement) => void,
): Promise<void> {
  const seen = new Set<string>();
  return inSlices(countedElements(NFT_FAMILIES[family]!, DRILL_TABLE, set), (element) => {
    const text = element.key.toString('latin1');
    if (!seen.has(text)) visit(element);
    seen.add(text);
  });
}
