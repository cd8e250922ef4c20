import { isIP } from 'node:net';
import { deleteTable } from '@raftwall/netlink';
import { DRILL_TABLE, NFT_FAMILIES } from '@raftwall/netlink/constants';
import { countedElements, listLinks } from '@raftwall/netlink/internal';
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
  servicePrefix,
  watchAlso,
  watchOnly,
  watchSample,
} from './counting-rules.ts';

/** How the keys of a set begin. nftables pads each field to four bytes. */
interface Subject<Key> {
  readonly prefix: string;
  readonly bytes: number;
  readonly keyOf: (key: Buffer) => Key;
}

const ofSession: Subject<number> = { prefix: '', bytes: 4, keyOf: (key) => key.readUInt32BE() };

function ofService(family: IpFamily): Subject<string> {
  const portAt = family === 'ip' ? 4 : 16;
  return {
    prefix: servicePrefix,
    bytes: portAt + 4,
    keyOf: (key) =>
      serviceKey({ address: ipText(key.subarray(0, portAt)), port: key.readUInt16BE(portAt) }),
  };
}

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
      await this.#readInto(sessions, family, ofSession);
      await this.#readInto(services, family, ofService(family));
    }
    return { sessions, services };
  }

  async remove(): Promise<void> {
    for (const family of this.#families) await deleteTable(DRILL_TABLE, NFT_FAMILIES[family]);
  }

  async #readInto<Key>(
    all: Map<Key, SessionCounts>,
    family: IpFamily,
    { prefix, bytes, keyOf }: Subject<Key>,
  ): Promise<void> {
    for (const set of countedSets) {
      const seen = new Set<string>();
      const elements = countedElements(NFT_FAMILIES[family]!, DRILL_TABLE, prefix + set);
      await inSlices(elements, ({ key, packets }) => {
        const text = key.toString('latin1');
        if (seen.has(text)) return;
        seen.add(text);
        const subject = keyOf(key);
        if (!all.has(subject)) all.set(subject, noCounts());
        const counts = all.get(subject)![key.readUInt8(bytes)]!;
        counts[set] = (counts[set] ?? 0) + packets;
        if (set === 'forwarded') counts.exit = this.#nameOf(key.readUInt32LE(bytes + 4));
      });
    }
  }

  async #load(change: (family: IpFamily) => string): Promise<void> {
    // A saved ruleset may have brought the tables of an earlier move.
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
