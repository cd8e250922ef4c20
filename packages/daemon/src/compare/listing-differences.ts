import { listText, type Problem, problem } from '@raftwall/replicator';
import { type LineDifference, lineDifference, type Side } from './line-difference.ts';
import type { Profiles } from './profile.ts';
import { groupsBy, PROBLEMS_MAX } from './value-differences.ts';

type Fetch = (member: string, digest: string) => Promise<string | null>;

interface Pair {
  readonly name: string;
  readonly left: Side;
  readonly right: Side;
}

/** Compares the tables and sets of each firewall with those of the first one. Lines are fetched once for each pair of digests. */
export class ListingDifferences {
  readonly #fetch: Fetch;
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
    const compare = async ({ left, right }: Pair): Promise<LineDifference> => {
      const key = JSON.stringify([left, right]);
      // After one timeout the other pairs wait for the next call.
      const found = before.get(key) ?? (this.isComplete ? await lineDifference(left, right) : null);
      this.#known.set(key, found);
      return (
        found ?? {
          text: `The lines of ${left.name} and of ${right.name} have not arrived yet.`,
          isSubset: right.digest === '',
        }
      );
    };
    const problems: Problem[] = [];
    for (const pair of this.#pairs(profiles, 'tables').slice(0, PROBLEMS_MAX)) {
      problems.push(
        problem(
          'rules-differ',
          null,
          `The rules of ${pair.name} differ. ${(await compare(pair)).text}`,
        ),
      );
    }
    const blocklists = new Set([...profiles.values()].flatMap((it) => it.blocklists));
    const count = (code: string): number => problems.filter((it) => it.code === code).length;
    for (const pair of this.#pairs(profiles, 'sets')) {
      if (count('sets-differ') >= PROBLEMS_MAX) break;
      const { text, isSubset } = await compare(pair);
      const code = isSubset && blocklists.has(pair.name) ? 'blocklists-differ' : 'sets-differ';
      if (count(code) < PROBLEMS_MAX)
        problems.push(problem(code, null, `The elements of ${pair.name} differ. ${text}`));
    }
    return problems;
  }

  /** A missing table counts as empty. A missing set is a difference of the rules. */
  #pairs(profiles: Profiles, part: 'tables' | 'sets'): Pair[] {
    const names = new Set([...profiles.values()].flatMap((it) => Object.keys(it[part] ?? {})));
    return [...names].sort().flatMap((name) => {
      const groups = groupsBy(
        profiles,
        (it) => it[part]?.[name] ?? (part === 'tables' && it.tables ? '' : undefined),
      );
      const [left, ...others] = groups.map(
        ([digest, ids]): Side => ({
          name: listText(ids),
          digest,
          fetch: (it) => this.#fetch(ids[0]!, it),
        }),
      );
      return others.map((right) => ({ name, left: left!, right }));
    });
  }
}
