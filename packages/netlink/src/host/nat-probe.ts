import { AF_INET, AF_INET6, NFPROTO_INET } from '../constants.ts';
import { LegacyIptables } from './legacy-iptables.ts';
import { NftablesReader, type NftablesTest, textAttribute } from './nftables-reader.ts';

// linux/netfilter/nf_tables.h.
const NFTA_CHAIN_TYPE = 7;

/** For which address families this namespace has a NAT chain: without one no packet is translated. */
export interface NatChains {
  readonly ipv4: boolean;
  readonly ipv6: boolean;
}

/** Checks for NAT chains in nftables (which iptables-nft uses too) and in legacy iptables. */
export class NatProbe {
  readonly #namespace: string | undefined;
  readonly #chains: NftablesReader;

  constructor(options: { namespace?: string | undefined } = {}) {
    this.#namespace = options.namespace;
    this.#chains = new NftablesReader('chains', options.namespace);
  }

  /** @throws {NetlinkError} If the kernel refuses the dump, or the ruleset changes during every attempt. */
  probe(): NatChains {
    const [ipv4, ipv6] = [isNatChainOf(AF_INET), isNatChainOf(AF_INET6)];
    const found = this.#chains.searchNow([ipv4, ipv6]);
    return {
      ipv4: found.has(ipv4) || new LegacyIptables(AF_INET, this.#namespace).hasNat(),
      ipv6: found.has(ipv6) || new LegacyIptables(AF_INET6, this.#namespace).hasNat(),
    };
  }

  close(): void {
    this.#chains.close();
  }
}

function isNatChainOf(wanted: number): NftablesTest {
  return (family, chain) =>
    (family === wanted || family === NFPROTO_INET) &&
    textAttribute(chain, NFTA_CHAIN_TYPE) === 'nat';
}
