import { type FlowFields, type FlowKeyFields, FlowRecord } from '@raftwall/flow-table';
import { type Prefix, parsePrefix } from '../../base/address.ts';
import type { GroupOptions } from '../../base/options.ts';
import { isInZone, touches } from './flow-place.ts';

interface Selector {
  readonly zones: ReadonlySet<number>;
  readonly prefixes: readonly Prefix[];
}

/** The replicated table. Its rows, the committed flows, have the NAT addresses that a flow's key lacks. */
interface TranslatedTable {
  find(key: FlowKeyFields): number;
  read(slot: number, into: FlowFields): void;
}

/**
 * Decides which traffic group a flow belongs to: the first in the configuration whose zones and prefixes both match (rule A6). A prefix may
 * match any address of either tuple, and an empty list matches every flow. All members have the same selectors, so they all decide alike.
 * If there is only one group, it has every flow.
 */
export class GroupSelectors {
  readonly #names: readonly string[];
  /** Null: the only group selects everything. */
  readonly #selectors: readonly Selector[] | null;
  readonly #flow = new FlowRecord();

  /** @throws {AddressFormatError} If a prefix is invalid. */
  constructor(groups: readonly GroupOptions[]) {
    this.#names = groups.map(({ name }) => name);
    this.#selectors = groups.length === 1 ? null : groups.map(selectorOf);
  }

  /** Whether there is only one group, which has every flow. */
  get isWhole(): boolean {
    return this.#selectors === null;
  }

  /** Position of the flow's group, or -1 if none selects it. */
  indexOf(flow: FlowFields): number {
    if (this.#selectors === null) return 0;
    return this.#selectors.findIndex(
      ({ zones, prefixes }) =>
        (zones.size === 0 || isInZone(flow, zones)) &&
        (prefixes.length === 0 || touches(flow, prefixes)),
    );
  }

  /** Like `indexOf`, for the flow in this row. */
  indexOfRow(table: TranslatedTable, slot: number): number {
    if (this.#selectors === null) return 0;
    table.read(slot, this.#flow);
    return this.indexOf(this.#flow);
  }

  /**
   * Like `indexOf`, for a flow of which only the key is known. If the table has the flow, its row decides. Otherwise only the original
   * tuple in the key is matched.
   */
  indexOfKey(table: TranslatedTable, key: FlowKeyFields): number {
    if (this.#selectors === null) return 0;
    const slot = table.find(key);
    if (slot >= 0) return this.indexOfRow(table, slot);
    const flow = new FlowRecord();
    flow.copyKeyFrom(key);
    return this.indexOf(flow);
  }

  /**
   * Whether the flow is in the group of that name. Log entries from a time with only one group may have a name that is no longer
   * configured. Every flow counts as being in such a group.
   */
  isIn(name: string, flow: FlowFields): boolean {
    if (this.#selectors === null) return true;
    const position = this.#names.indexOf(name);
    return position < 0 || this.indexOf(flow) === position;
  }
}

function selectorOf({ select }: GroupOptions): Selector {
  return {
    zones: new Set(select?.zones),
    prefixes: select?.prefixes.map(parsePrefix) ?? [],
  };
}
