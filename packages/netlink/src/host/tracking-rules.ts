import { setImmediate as nextTurn } from 'node:timers/promises';
import {
  DRILL_TABLE,
  NFPROTO_BRIDGE,
  NFPROTO_INET,
  OWN_TABLE,
  STEERING_TABLE,
} from '../constants.ts';
import { LegacyIptables, NAT_TARGETS } from './legacy-iptables.ts';
import { attribute, attributes, NftablesReader, textAttribute } from './nftables-reader.ts';

// linux/netfilter/nf_tables.h and nf_tables_compat.h.
/** NFTA_TABLE_NAME and NFTA_RULE_TABLE. */
const NFTA_TABLE = 1;
const NFTA_TABLE_OWNER = 7;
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

interface Tables {
  readonly generation: number;
  readonly hasOwn: boolean;
  /** The tables with `flags owner`. The kernel deletes one when its program exits, without a new generation. */
  readonly owned: number;
}

/** Checks the operator's rules for one that needs connection tracking. The kernel tracks an address family as long as there is one. */
export class TrackingRules {
  readonly #family: number;
  readonly #rules: NftablesReader;
  readonly #tables: NftablesReader;
  readonly #legacy: LegacyIptables;
  #known: Tables | null = null;
  #last: { readonly tables: Tables; readonly isFound: boolean } | null = null;

  constructor(family: number, namespace: string | undefined) {
    this.#family = family;
    this.#rules = new NftablesReader('rules', namespace);
    this.#tables = new NftablesReader('tables', namespace);
    this.#legacy = new LegacyIptables(family, namespace);
  }

  /** One call at a time. @throws {NetlinkError} If the ruleset cannot be read. */
  async exist(): Promise<boolean> {
    return (await this.#existInNftables()) || this.#legacy.uses(EXTENSIONS);
  }

  /** Whether a table of `QueueRules` or of steering exists. They enable tracking too. @throws {NetlinkError} */
  hasOwnTable(): boolean {
    return this.#readTables().hasOwn;
  }

  close(): void {
    this.#tables.close();
    this.#rules.close();
  }

  /** @returns the same object until the ruleset changes */
  #readTables(): Tables {
    const generation = this.#tables.generation();
    const known = this.#known?.generation === generation ? this.#known : null;
    if (known?.owned === 0) return known;
    let owned = 0;
    const count = (_family: number, table: Buffer): boolean => {
      if (attribute(table, NFTA_TABLE_OWNER)) owned += 1;
      return false;
    };
    const hasOwn = this.#tables.searchNow([isOwn, count]).has(isOwn);
    this.#known = known?.owned === owned ? known : { generation, hasOwn, owned };
    return this.#known;
  }

  /** A large ruleset takes long to dump, so it is read one page per turn of the event loop, and only when it has changed. */
  async #existInNftables(): Promise<boolean> {
    const tables = this.#readTables();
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

function isOwn(family: number, tableOrRule: Buffer): boolean {
  const name = textAttribute(tableOrRule, NFTA_TABLE);
  return (
    name === STEERING_TABLE ||
    name === DRILL_TABLE ||
    (family === NFPROTO_INET && name === OWN_TABLE)
  );
}
