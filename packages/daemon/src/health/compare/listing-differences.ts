import { type HealthCode, listText, type Problem, problem } from '@raftwall/replicator';
import { bareLine } from '../../rules/rule.ts';
import { mutualViews, wholeView } from './forwarded-views.ts';
import { type LineDifference, lineDifference, type Side } from './line-difference.ts';
import type { ForwardedView, Profiles } from './profile.ts';
import { groupsBy, PROBLEMS_MAX } from './value-differences.ts';

type Fetch = (member: string, digest: string) => Promise<string | null>;
type Part = 'tables' | 'sets';
/** Of two members; null if one of them offers none. */
type Views = readonly [ForwardedView, ForwardedView] | null;

interface Pair {
  readonly part: Part;
  readonly name: string;
  readonly left: Side;
  readonly right: Side;
  /** The members of each side. */
  readonly sides: readonly (readonly string[])[];
  /** The difference surely does not affect forwarded traffic. */
  readonly isLocal: boolean;
  /** The rules that do, if they are known. */
  readonly forwarded: readonly [Side, Side] | null;
}

/** Compares the tables and sets of each firewall with those of the first one. Lines are fetched once for each pair of digests. */
export class ListingDifferences {
  readonly #fetch: Fetch;
  readonly #views = new Map<string, Views>();
  #known = new Map<string, LineDifference | null>();

  constructor(fetch: Fetch) {
    this.#fetch = fetch;
  }

  /** Whether the last call got the lines of every difference. */
  get isComplete(): boolean {
    return ![...this.#known.values()].includes(null);
  }

  async problems(profiles: Profiles): Promise<Problem[]> {
    const before = this.#known;
    this.#known = new Map();
    this.#views.clear();
    const problems: Problem[] = [];
    const isFull = (code: HealthCode): boolean =>
      problems.filter((it) => it.code === code).length >= PROBLEMS_MAX;
    const blocklists = new Set([...profiles.values()].flatMap((it) => it.blocklists));
    const pairs = [...this.#pairs(profiles, 'tables'), ...this.#pairs(profiles, 'sets')];
    for (const pair of pairs.sort((a, b) => Number(a.isLocal) - Number(b.isLocal))) {
      const { part, name, left, right, sides, isLocal } = pair;
      const worst = isLocal
        ? 'local-difference'
        : part === 'tables'
          ? 'rules-differ'
          : 'sets-differ';
      if (isFull(worst)) continue;
      const key = JSON.stringify(pair);
      // After one timeout the other pairs wait for the next call.
      const found = before.get(key) ?? (this.isComplete ? await differenceOf(pair) : null);
      this.#known.set(key, found);
      const blocksLess = blocklists.has(name) && (found?.isSubset ?? right.digest === '');
      const code = worst === 'sets-differ' && blocksLess ? 'blocklists-differ' : worst;
      const subject = `The ${part === 'tables' ? 'rules' : 'elements'} of ${name}`;
      const text =
        found?.text ?? `The lines of ${left.name} and of ${right.name} have not arrived yet.`;
      const empty = [left, right].find(({ digest }) => code === 'rules-differ' && digest === '');
      const remark = empty ? ` The table is empty on ${empty.name}.` : '';
      if (!isFull(code))
        problems.push(
          problem(
            code,
            null,
            `${subject} differ${isLocal ? ', with no effect on forwarded packets' : ''}. ${text}${remark}`,
            { peers: sides.flat().sort(), sides, reason: isNat(pair, found) ? 'nat' : undefined },
          ),
        );
    }
    return problems;
  }

  /** A missing table counts as empty. A missing set is a difference of the rules. */
  #pairs(profiles: Profiles, part: Part): Pair[] {
    const names = new Set([...profiles.values()].flatMap((it) => Object.keys(it[part] ?? {})));
    return [...names].sort().flatMap((name) => {
      const [first, ...others] = groupsBy(
        profiles,
        (it) => it[part]?.[name] ?? (part === 'tables' && it.tables ? '' : undefined),
      );
      const matters = ([left, right]: NonNullable<Views>): boolean =>
        part === 'sets'
          ? left.sets.includes(name) || right.sets.includes(name)
          : (left.effects[name] ?? '') !== (right.effects[name] ?? '');
      return others.map(([digest, rights]) => {
        const lefts = first![1];
        // If a member has no comparable view, one with the same lines stands for it.
        const compared = lefts.flatMap((left) =>
          rights.flatMap((right) => {
            const views = this.#viewsOf(profiles, left, right);
            return views === null ? [] : { left, right, views };
          }),
        );
        const risky = compared.find(({ views }) => matters(views));
        return {
          part,
          name,
          left: this.#side(lefts, first![0]),
          right: this.#side(rights, digest),
          sides: [lefts, rights],
          isLocal: compared.length > 0 && risky === undefined,
          forwarded:
            risky && part === 'tables'
              ? [
                  this.#side(lefts, risky.views[0].tables[name] ?? '', risky.left),
                  this.#side(rights, risky.views[1].tables[name] ?? '', risky.right),
                ]
              : null,
        };
      });
    });
  }

  #side(ids: readonly string[], digest: string, source = ids[0]!): Side {
    return { name: listText(ids), digest, fetch: (it) => this.#fetch(source, it) };
  }

  #viewsOf(profiles: Profiles, ...ids: [string, string]): Views {
    const [left, right] = ids.map((id) => profiles.get(id)!.forwarded);
    if (!left || !right) return null;
    if (!this.#views.has(ids.join())) {
      const [first, second] = mutualViews(left, right) ?? [wholeView(left), wholeView(right)];
      this.#views.set(ids.join(), first && second ? [first, second] : null);
    }
    return this.#views.get(ids.join())!;
  }
}

/** A table of nftables can have any name, so its lines count too. */
function isNat({ part, name }: Pair, found: LineDifference | null): boolean {
  const hasNatChain = found?.lines.some((it) => /^chain \S+ type nat /.test(it)) ?? false;
  return part === 'tables' && (name.endsWith(' nat') || hasNatChain);
}

/** Of the lines that differ, it shows those that affect forwarded traffic. */
async function differenceOf({ left, right, forwarded }: Pair): Promise<LineDifference | null> {
  if (forwarded === null || forwarded[0].digest === forwarded[1].digest)
    return await lineDifference(left, right);
  const effective = await lineDifference(...forwarded);
  if (effective === null || effective.lines.length === 0) return effective;
  // One new rule can put many others out of reach, which both firewalls still have.
  const lines = new Set(effective.lines);
  const listed = await lineDifference(left, right, (it) => lines.has(bareLine(it)));
  if (listed === null || listed.lines.length > 0) return listed;
  return { ...effective, text: `Forwarded packets reach other rules. ${effective.text}` };
}
