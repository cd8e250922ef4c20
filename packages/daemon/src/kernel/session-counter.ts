import { deleteTable } from '@raftwall/netlink';
import { DRILL_TABLE, NFT_FAMILIES } from '@raftwall/netlink/constants';
import { countedElements, listLinks } from '@raftwall/netlink/internal';
import {
  type KernelHooks,
  noCounts,
  type SessionCounter,
  type SessionCounts,
} from '@raftwall/replicator';
import { inSlices } from '../runtime/pacing.ts';
import { runTool } from '../runtime/tool-output.ts';
import type { IpFamily } from '../steering/nft-text.ts';
import { countedSets, countingTable, watchAlso, watchOnly, watchSample } from './counting-rules.ts';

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

  watch(ids: readonly number[]): Promise<void> {
    return this.#load((family) => watchOnly(family, ids));
  }

  watchAlso(ids: readonly number[]): Promise<void> {
    return this.#load((family) => watchAlso(family, ids));
  }

  async read(): Promise<ReadonlyMap<number, SessionCounts>> {
    const sessions = new Map<number, SessionCounts>();
    for (const family of this.#families) {
      for (const set of countedSets) {
        const seen = new Set<string>();
        const elements = countedElements(NFT_FAMILIES[family]!, DRILL_TABLE, set);
        await inSlices(elements, ({ key, packets }) => {
          const text = key.toString('latin1');
          if (seen.has(text)) return;
          seen.add(text);
          const id = key.readUInt32BE();
          if (!sessions.has(id)) sessions.set(id, noCounts());
          const counts = sessions.get(id)![key.readUInt8(4)]!;
          counts[set] += packets;
          if (set === 'forwarded') counts.exit = this.#nameOf(key.readUInt32LE(8));
        });
      }
    }
    return sessions;
  }

  async remove(): Promise<void> {
    for (const family of this.#families) await deleteTable(DRILL_TABLE, NFT_FAMILIES[family]);
  }

  async #load(change: (family: IpFamily) => string): Promise<void> {
    // A saved ruleset may have brought the tables of an earlier drill.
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
