import { inSlices } from '../runtime/pacing.ts';
import { addressRangeOf, declaredElements, startsOf } from './element-texts.ts';

/** The elements that the text of a ruleset gives to one set. */
export class Declaration {
  /** As `startsOf` gives them. */
  readonly starts: string[] = [];
  /** By their first address. */
  readonly #ranges: (readonly [string, string])[] = [];

  static async read(ruleset: string, set: string): Promise<Declaration> {
    const declaration = new Declaration();
    await inSlices(declaredElements(ruleset, set), (element) => {
      const range = addressRangeOf(element);
      declaration.starts.push(...startsOf(element));
      if (range !== null) declaration.#ranges.push(range);
    });
    declaration.#ranges.sort(([a], [b]) => (a < b ? -1 : 1));
    return declaration;
  }

  /** Whether an element with this start begins inside a declared range of addresses. nft would refuse it. */
  covers(start: string): boolean {
    let [low, high] = [0, this.#ranges.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.#ranges[middle]![0] <= start) low = middle + 1;
      else high = middle;
    }
    const last = this.#ranges[low - 1]?.[1];
    return last?.length === start.length && start <= last;
  }
}
