import { AF_INET, AF_INET6, NFPROTO_INET } from '../constants.ts';
import { LegacyIptables } from './legacy-iptables.ts';
import { NftablesReader, type NftablesTest, textAttribute } from './nftables-reader.ts';
import { NftablesTables, type Tables } from './nftables-tables.ts';

// linux/netfilter/nf_tables.h.
const NFTA_CHAIN_TYPE = 7;

/** For which address families this namespace has a NAT chain: without one no packet is translated. */
export interface NatChains {
  readonly ipv4: boolean;
  readonly ipv6: boolean;
}

interface Dumped {
  readonly tables: Tables;
  readonly chains: NatChains;
  readonly isRepeated: boolean;
}

/** Checks for NAT chains in nftables (which iptables-nft uses too) and in legacy iptables. */
export class NatProbe {
  readonly #namespace: string | undefined;
  readonly #chains: NftablesReader;
  readonly #tables: NftablesTables;
  #last: Dumped | null = null;

  constructor(options: { namespace?: string | undefined } = {}) {
    this.#namespace = options.namespace;
    this.#chains = new NftablesReader('chains', options.namespace);
    this.#tables = new NftablesTables(options.namespace);
  }

  /** @throws {NetlinkError} If the kernel refuses the dump, or the ruleset changes during every attempt. */
  probe(): NatChains {
    const { ipv4, ipv6 } = this.#inNftables();
    return {
      ipv4: ipv4 || new LegacyIptables(AF_INET, this.#namespace).hasNat(),
      ipv6: ipv6 || new LegacyIptables(AF_INET6, this.#namespace).hasNat(),
    };
  }

  close(): void {
    this.#chains.close();
    this.#tables.close();
  }

  /** The chains are dumped twice after a change, because the kernel shows a new generation a moment before its chains. */
  #inNftables(): NatChains {
    const tables = this.#tables.read();
    const isRepeated = this.#last?.tables === tables;
    if (isRepeated && this.#last?.isRepeated) return this.#last.chains;
    const [ipv4, ipv6] = [isNatChainOf(AF_INET), isNatChainOf(AF_INET6)];
    const found = this.#chains.searchNow([ipv4, ipv6]);
    const chains = { ipv4: found.has(ipv4), ipv6: found.has(ipv6) };
    this.#last = { tables, chains, isRepeated };
    return chains;
  }
}

function isNatChainOf(wanted: number): NftablesTest {
  return (family, chain) =>
    (family === wanted || family === NFPROTO_INET) &&
    textAttribute(chain, NFTA_CHAIN_TYPE) === 'nat';
}
