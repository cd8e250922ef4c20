import { attribute, textAttribute } from '../host/nftables-reader.ts';
import { Message } from '../queue/nft-transaction.ts';
import type { KernelElement } from './kernel-set.ts';
import { byKey, type Listed, readElements } from './nft-elements.ts';
import { layoutOf, type NftLayout } from './nft-layout.ts';
import type { NftEvent } from './nft-set-events.ts';

/** NFT_MSG_DELSET and NFT_MSG_DESTROYSET. */
const removals = [11, 29];
const RULE_EXPRESSIONS = 4;

/** Elements that one transaction has added or deleted, or a change of the set itself. */
export interface ElementEvents {
  /**
   * - `loaded`: a file has created the set with these elements.
   * - `created`: a single command has created it, and the next ones may fill it.
   * - `removed`: it is gone at the end of the transaction.
   */
  readonly kind: 'elements' | 'loaded' | 'created' | 'removed';
  readonly isAdded: boolean;
  readonly isOwn: boolean;
  /** false only if the events show that no rule has used the set since it was created. */
  readonly isUsed: boolean;
  readonly elements: ReadonlyMap<string, KernelElement>;
  readonly transaction: number;
  /** As in `SetFacts`, at that time. */
  readonly type: string;
  readonly unsupported: string | null;
}

/** Decodes the events of one set. The set may have been replaced since, so its layout is taken from the events too. */
export class NftSetHistory {
  /** After the last event. null while there is no such set, and undefined if events are missing. */
  layout: NftLayout | null | undefined;
  #isUsed = true;
  readonly #name: string;
  readonly #ownPortId: number;

  constructor(name: string, ownPortId: number) {
    this.#name = name;
    this.#ownPortId = ownPortId;
  }

  onLostEvents(): void {
    this.layout = undefined;
    this.#isUsed = true;
  }

  /** @param events of the set's table, in whole transactions */
  read(events: readonly NftEvent[]): ElementEvents[] {
    return runsOf(events, (it) => it.transaction).flatMap((it) => this.#readTransaction(it));
  }

  #readTransaction(events: readonly NftEvent[]): ElementEvents[] {
    const { transaction, portId } = events[0]!;
    const before = this.layout;
    const own = this.#follow(events);
    const { layout } = this;
    const isOwn = portId === this.#ownPortId;
    const isUsed = this.#isUsed;
    const head = { transaction, isOwn, isUsed, type: layout?.type ?? '', unsupported: null };
    if (!layout)
      return before ? [{ ...head, kind: 'removed', isAdded: false, elements: new Map() }] : [];
    const runs = runsOf(own, (it) => it.type).map((run) => {
      const listed: Listed[] = run.flatMap((it) => readElements(it, layout));
      return {
        ...head,
        kind: 'elements' as const,
        isAdded: run[0]!.type === Message.newElements,
        elements: byKey(listed, layout),
        unsupported: listed.find((it) => it.unsupported !== null)?.unsupported ?? null,
      };
    });
    if (layout !== before) {
      const elements = new Map(runs.flatMap((it) => (it.isAdded ? [...it.elements] : [])));
      return [{ ...head, kind: events.length > 1 ? 'loaded' : 'created', isAdded: true, elements }];
    }
    // An own write replaces an element by a delete and an add.
    if (isOwn) for (const key of runs[1]?.elements.keys() ?? []) runs[0]!.elements.delete(key);
    return runs;
  }

  /** Updates `layout`. @returns the element events of the set that exists at the end */
  #follow(events: readonly NftEvent[]): readonly NftEvent[] {
    let own: NftEvent[] = [];
    for (const it of events) {
      const isOfSet = (): boolean => textAttribute(it.body, 2) === this.#name;
      if (it.set === this.#name) own.push(it);
      else if (removals.includes(it.type) && isOfSet()) [this.layout, own] = [null, []];
      // The kernel also sends this when a file declares a set that exists.
      else if (it.type === Message.newSet && this.layout === null && isOfSet())
        [this.layout, this.#isUsed] = [layoutOf(it.body, []), false];
      else if (it.type === Message.newRule)
        this.#isUsed ||= attribute(it.body, RULE_EXPRESSIONS)?.includes(`${this.#name}\0`) === true;
    }
    return own;
  }
}

function runsOf(events: readonly NftEvent[], keyOf: (event: NftEvent) => number): NftEvent[][] {
  const runs: NftEvent[][] = [];
  for (const [at, it] of events.entries()) {
    if (at === 0 || keyOf(it) !== keyOf(events[at - 1]!)) runs.push([]);
    runs.at(-1)!.push(it);
  }
  return runs;
}
