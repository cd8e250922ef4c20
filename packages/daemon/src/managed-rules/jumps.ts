import { withoutComments } from './statements.ts';

/** Some kernels validate a chain once for each path to it, and cannot be interrupted meanwhile. This takes them a few seconds. */
export const validatedRulesMax = 100_000_000;

const references = /\b(?:jump|goto)\s+"?([\w./-]+)|([@$][\w./-]+)/g;

/** Which chains, maps and variables lead to which others. A map is named `@NAME`, and a variable `$NAME`. */
export class Jumps {
  readonly #nodes = new Map<string, { rules: number; readonly targets: string[] }>();
  readonly #baseChains = new Set<string>();

  /** @param text a part of that chain or map, or the value of that variable */
  add(name: string, text: string): void {
    const code = withoutComments(text);
    const node = this.#nodes.get(name) ?? { rules: 0, targets: [] };
    this.#nodes.set(name, node);
    for (const [, chain, other] of code.matchAll(references)) node.targets.push(chain ?? other!);
    // A variable may be the name of a chain.
    if (name.startsWith('$')) node.targets.push(/=\s*"?([\w./-]*)/.exec(code)?.[1] ?? '');
    else if (!name.startsWith('@')) node.rules += code.match(/[^\s;][^\n;]*/g)?.length ?? 0;
    if (/\btype\s+\w+\s+hook\b/.test(code)) this.#baseChains.add(name);
  }

  /** The rules on all paths from the base chains. A loop counts once, because the kernel refuses it. */
  validatedRules(variables: Jumps): number {
    const counts = new Map<string, number>();
    const countOf = (name: string, depth: number): number => {
      const node = this.#nodes.get(name) ?? variables.#nodes.get(name);
      // The kernel allows 16 levels, and a map and variables may stand between two of them.
      if (node === undefined || depth > 256) return 0;
      if (!counts.has(name)) {
        counts.set(name, 0);
        const below = node.targets.reduce((sum, it) => sum + countOf(it, depth + 1), 0);
        counts.set(name, node.rules + below);
      }
      return counts.get(name)!;
    };
    return [...this.#baseChains].reduce((sum, it) => sum + countOf(it, 0), 0);
  }
}
