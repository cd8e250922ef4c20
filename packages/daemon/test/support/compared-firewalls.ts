import { execFileSync } from 'node:child_process';
import { controlProblems } from '../../src/health/compare/control-differences.ts';
import { forwardedOf } from '../../src/health/compare/forwarded-views.ts';
import { namingOf, withOwnNames } from '../../src/health/compare/interface-matching.ts';
import { InterfaceNames } from '../../src/health/compare/interface-names.ts';
import { listingOf } from '../../src/health/compare/listing.ts';
import { ListingDifferences } from '../../src/health/compare/listing-differences.ts';
import { wildcardsOf } from '../../src/health/compare/naming-watch.ts';
import { Normalizer } from '../../src/health/compare/normalizer.ts';
import { decodeProfile, emptyProfile, type Links } from '../../src/health/compare/profile.ts';
import { usedSets } from '../../src/health/compare/set-lines.ts';
import type { RulesetTexts } from '../../src/rules/rule-lines.ts';
import { tablesOf } from '../../src/rules/rule-lines.ts';
import { inSlices } from '../../src/runtime/pacing.ts';

export const [ADVICE, ERROR] = ['local-difference', 'rules-differ'];

export interface Firewall extends RulesetTexts {
  readonly networks?: Links['networks'];
  readonly bridges?: Links['bridges'];
  readonly routes?: readonly string[];
  readonly protocols?: readonly string[];
  readonly withVips?: readonly string[];
  readonly ignore?: readonly string[];
  readonly isDirector?: boolean;
  readonly lacksViews?: boolean;
  /** By interface: its networks and VIPs. They replace the default interfaces. */
  readonly places?: Links['networks'];
}

export const listed = (script: string): string =>
  execFileSync('unshare', ['--net', 'sh', '-efc', script], { encoding: 'utf8' });

/** The listings of all tools in a new network namespace. */
export function firewallAfter(script: string): Firewall {
  const tools = ['iptables', 'ip6tables', 'ip6tables-legacy'];
  const saves = tools.map((it) => `echo ===; ${it}-save 2>/dev/null`).join(';');
  const [nft = '', ...texts] = listed(
    `${script}\nnft -s -t list ruleset 2>/dev/null; ${saves}`,
  ).split('===\n');
  return { nft, saved: Object.fromEntries(tools.map((it, at) => [it, texts[at]!])) };
}

/** Every set has other elements on each firewall. */
export async function problemsOf(...firewalls: readonly Firewall[]) {
  const documents = new Map<string, string>();
  const naming = namingOf(
    firewalls.map((it, at) => ({
      id: `fw${at + 1}`,
      places: it.places ?? {},
      wildcards: wildcardsOf(it),
    })),
  );
  const profileOf = async (firewall: Firewall, at: number, peers: readonly Links[]) => {
    const { ignore = [], withVips = [], isDirector = false } = firewall;
    const names = new InterfaceNames(naming, `fw${at + 1}`);
    const normalizer = new Normalizer({ addresses: ['192.0.2.11'], ignore }, names);
    const tables = await inSlices(normalizer.tables(await inSlices(tablesOf(firewall, []))));
    const networks = names.byInterface(
      firewall.places ?? { eth0: '192.0.2.0/24', eth1: '10.1.0.0/16', ...firewall.networks },
    );
    const own = await inSlices(
      forwardedOf({ tables, normalizer, withVips, isDirector }, networks, peers, firewall.bridges),
    );
    const listings = [...own.listings];
    const digests = async (all: Iterable<readonly [string, readonly string[]]>) => {
      const found: Record<string, string> = {};
      for (const [name, lines] of all) {
        listings.push(await inSlices(listingOf(lines, (it) => normalizer.line(it))));
        found[name] = listings.at(-1)!.digest;
      }
      return found;
    };
    const profile = {
      ...emptyProfile,
      routes: firewall.routes ?? [],
      protocols: firewall.protocols ?? [],
      tables: await digests(tables),
      sets: await digests((await inSlices(usedSets(tables))).map(({ name }) => [name, [`${at}`]])),
      forwarded: firewall.lacksViews ? null : own.forwarded,
    };
    for (const entry of listings.flatMap((it) => [...it.documents])) documents.set(...entry);
    return decodeProfile(JSON.stringify({ profile, digest: '', wallClockMs: 0 }))!.profile;
  };
  const round = (peers: Links[]) =>
    Promise.all(firewalls.map((it, at) => profileOf(it, at, peers)));
  const profiles = await round((await round([])).flatMap((it) => it.forwarded?.links ?? []));
  const differences = new ListingDifferences(async (_, digest) => documents.get(digest) ?? null);
  const byId = new Map(profiles.map((it, at) => [`fw${at + 1}`, it]));
  const found = [...controlProblems(byId), ...(await differences.problems(byId))];
  return found.map((it) => withOwnNames(it, naming));
}

export async function worst(...firewalls: readonly Firewall[]): Promise<string | undefined> {
  return (await problemsOf(...firewalls))[0]?.code;
}
