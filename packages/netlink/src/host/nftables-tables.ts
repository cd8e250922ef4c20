import { DRILL_TABLE, NFPROTO_INET, OWN_TABLE, STEERING_TABLE } from '../constants.ts';
import { attribute, NftablesReader, textAttribute } from './nftables-reader.ts';

// linux/netfilter/nf_tables.h.
/** NFTA_TABLE_NAME and NFTA_RULE_TABLE. */
const NFTA_TABLE = 1;
const NFTA_TABLE_OWNER = 7;

export interface Tables {
  readonly generation: number;
  readonly hasOwn: boolean;
  /** The tables with `flags owner`. The kernel deletes one when its program exits, without a new generation. */
  readonly owned: number;
}

/** Shows whether the ruleset of nftables has changed, usually with a single request. */
export class NftablesTables {
  readonly #reader: NftablesReader;
  #known: Tables | null = null;

  constructor(namespace: string | undefined) {
    this.#reader = new NftablesReader('tables', namespace);
  }

  /** @returns the same object until the ruleset changes @throws {NetlinkError} */
  read(): Tables {
    const generation = this.#reader.generation();
    const known = this.#known?.generation === generation ? this.#known : null;
    if (known?.owned === 0) return known;
    let owned = 0;
    const count = (_family: number, table: Buffer): boolean => {
      if (attribute(table, NFTA_TABLE_OWNER)) owned += 1;
      return false;
    };
    const hasOwn = this.#reader.searchNow([isOwn, count]).has(isOwn);
    this.#known = known?.owned === owned ? known : { generation, hasOwn, owned };
    return this.#known;
  }

  close(): void {
    this.#reader.close();
  }
}

export function isOwn(family: number, tableOrRule: Buffer): boolean {
  const name = textAttribute(tableOrRule, NFTA_TABLE);
  return (
    name === STEERING_TABLE ||
    name === DRILL_TABLE ||
    (family === NFPROTO_INET && name === OWN_TABLE)
  );
}
