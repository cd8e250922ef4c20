import { setImmediate as nextTurn } from 'node:timers/promises';
import { NFPROTO_BRIDGE, NFPROTO_INET } from '../constants.ts';
import { LegacyIptables, NAT_TARGETS } from './legacy-iptables.ts';
import { attribute, attributes, NftablesReader, textAttribute } from './nftables-reader.ts';
import { isOwn, NftablesTables, type Tables } from './nftables-tables.ts';

// linux/netfilter/nf_tables.h and nf_tables_compat.h.
const NFTA_RULE_EXPRESSIONS = 4;
const NFTA_LIST_ELEM = 1;
const NFTA_EXPR_NAME = 1;
const NFTA_EXPR_DATA = 2;
const NFTA_NAT_FAMILY = 2;
/** NFTA_MATCH_NAME and NFTA_TARGET_NAME. */
const NFTA_EXTENSION_NAME = 1;

/** The nftables expressions and iptables extensions that enable connection tracking (callers of `nf_ct_netns_get`). */
const EXPRESSIONS = ['connlimit', 'ct', 'flow_offload', 'masq', 'nat', 'redir', 'synproxy'];
const EXTENSIONS = [
  ...['connbytes', 'connlabel', 'connlimit', 'connmark', 'conntrack', 'helper', 'state'],
  ...['CONNMARK', 'CONNSECMARK', 'SYNPROXY', ...NAT_TARGETS],
];

/** A ruleset that keeps changing, as through the elements of a set, is not worth a dump after each change. */
const SETTLED_CHECKS = 10;

/** Checks the operator's rules for one that needs connection tracking. The kernel tracks an address family as long as there is one. */
export class TrackingRules {
  readonly #family: number;
  readonly #rules: NftablesReader;
  readonly #tables: NftablesTables;
  readonly #legacy: LegacyIptables;
  #settling: { readonly tables: Tables; checks: number } | null = null;
  #last: { readonly tables: Tables; readonly isFound: boolean } | null = null;

  constructor(family: number, namespace: string | undefined) {
    this.#family = family;
    this.#rules = new NftablesReader('rules', namespace);
    this.#tables = new NftablesTables(namespace);
    this.#legacy = new LegacyIptables(family, namespace);
  }

  /** One call at a time. @throws {NetlinkError} If the ruleset cannot be read. */
  async exist(): Promise<boolean> {
    return (await this.#existInNftables(this.#tables.read())) || this.#legacy.uses(EXTENSIONS);
  }

  /** Whether nftables has such a rule, and has not changed for several calls. While that lasts, it costs one request. @throws {NetlinkError} */
  async existUnchanged(): Promise<boolean> {
    const tables = this.#tables.read();
    if (this.#settling?.tables !== tables) this.#settling = { tables, checks: 0 };
    this.#settling.checks += 1;
    return this.#settling.checks > SETTLED_CHECKS && (await this.#existInNftables(tables));
  }

  /** Whether a table of `QueueRules` or of steering exists. They enable tracking too. @throws {NetlinkError} */
  hasOwnTable(): boolean {
    return this.#tables.read().hasOwn;
  }

  close(): void {
    this.#tables.close();
    this.#rules.close();
  }

  /** A large ruleset takes long to dump, so it is read one page per turn of the event loop, and only when it has changed. */
  async #existInNftables(tables: Tables): Promise<boolean> {
    if (this.#last?.tables === tables) return this.#last.isFound;
    const search = this.#rules.search([(family, rule) => this.#enablesTracking(family, rule)]);
    let step = search.next();
    for (; !step.done; step = search.next()) await nextTurn();
    this.#last = { tables, isFound: step.value.size > 0 };
    return this.#last.isFound;
  }

  #enablesTracking(family: number, rule: Buffer): boolean {
    if (!this.#isCoveredBy(family) || isOwn(family, rule)) return false;
    const expressions = attributes(attribute(rule, NFTA_RULE_EXPRESSIONS), NFTA_LIST_ELEM);
    return [...expressions].some((expression) => {
      const name = textAttribute(expression, NFTA_EXPR_NAME);
      const data = attribute(expression, NFTA_EXPR_DATA);
      if (name === 'match' || name === 'target') {
        return EXTENSIONS.includes(textAttribute(data, NFTA_EXTENSION_NAME));
      }
      // In an inet table, `snat ip to` enables tracking for IPv4 only.
      const own = name === 'nat' ? attribute(data, NFTA_NAT_FAMILY)?.readUInt32BE() : undefined;
      return EXPRESSIONS.includes(name) && this.#isCoveredBy(own ?? family);
    });
  }

  #isCoveredBy(family: number): boolean {
    return family === this.#family || family === NFPROTO_INET || family === NFPROTO_BRIDGE;
  }
}
