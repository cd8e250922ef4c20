import { existsSync, readFileSync } from 'node:fs';
import { isIP } from 'node:net';
import { networkInterfaces } from 'node:os';
import { isDeepStrictEqual } from 'node:util';
import type { KeepalivedConf, VirtualAddress } from '@raftwall/keepalived/conf';
import { hasRouted } from '@raftwall/netlink';
import { tablesOf } from '../../rules/rule-lines.ts';
import type { RulesetWatch } from '../../rules/ruleset-watch.ts';
import { sourceNatFacts } from '../../rules/source-nat-facts.ts';
import { messageOf } from '../../runtime/failure-text.ts';
import { coalesced, inSlices, PollPace } from '../../runtime/pacing.ts';
import { wholeView } from './forwarded-views.ts';
import { ForwardedWatch } from './forwarded-watch.ts';
import { loadedHelpers, loadedNatHelpers } from './helper-modules.ts';
import type { NamedFirewall } from './interface-matching.ts';
import { type Listing, listingOf } from './listing.ts';
import { MultipathWatch } from './multipath-watch.ts';
import { NamingWatch } from './naming-watch.ts';
import { Normalizer } from './normalizer.ts';
import type { Forwarded, Links, Profile, Texts } from './profile.ts';
import { usedSets } from './set-lines.ts';
import { SETS_MAX, SetWatch } from './set-watch.ts';
import { SysctlReader } from './sysctl-reader.ts';
import { usedProtocols } from './used-protocols.ts';
import { vipInterfaces } from './vip-interfaces.ts';

export interface FirewallSources {
  readonly ruleset: RulesetWatch;
  readonly vrrp: {
    vips(): readonly VirtualAddress[] | null;
    lastConf(): KeepalivedConf | null;
  };
}

/** How the other members affect this profile. */
export interface PeerNeeds {
  readonly links: readonly Links[];
  readonly needsProtocols: boolean;
  /** This member's id, and the other firewalls that are reachable. */
  readonly naming?: { readonly id: string; readonly peers: readonly NamedFirewall[] };
}

/** The kernel walks its whole table of sockets. */
const protocolsPollMs = 5_000;
/** The kernel sums its packet counters over all CPUs. */
const routesPollMs = 10_000;

function hasVirtualServers(): boolean {
  const file = '/proc/net/ip_vs';
  return existsSync(file) && /^(?:TCP|UDP|SCTP|FWM) /m.test(readFileSync(file, 'latin1'));
}

/** Keeps the part of the profile current that a witness lacks. */
export class FirewallProfile {
  /** The one that the profile was made with. */
  normalizer: Normalizer = new Normalizer({ addresses: [], ignore: [] });
  readonly #sources: FirewallSources;
  readonly #onChange: () => void;
  readonly #sysctls = new SysctlReader();
  readonly #pace = new PollPace();
  readonly #forwarded = new ForwardedWatch();
  readonly #naming = new NamingWatch();
  readonly #multipath = new MultipathWatch();
  readonly #sets: SetWatch;
  /** A large set takes seconds, so nothing but an operator waits for it. */
  readonly #checkSets = coalesced(() => this.#runSetCheck());
  #isUrgent = false;
  #setError: string | null = null;
  #protocols: readonly string[] = [];
  #protocolsDueMs = 0;
  #isDirector = false;
  #isChanging = false;
  #values = new Map<string, string>();
  #routes: readonly string[] = [];
  #tables: ReadonlyMap<string, Listing> | null = null;
  #routesDueMs = 0;
  #nat: Texts = {};
  #interfaces: Texts = {};
  /** What the tables were made from. */
  #inputs: readonly unknown[] = [];

  constructor(sources: FirewallSources, onChange: () => void) {
    this.#sources = sources;
    this.#onChange = onChange;
    this.#sets = new SetWatch(onChange);
  }

  get current(): Omit<Profile, 'ignore' | 'basis' | 'method' | 'methodMax'> {
    const { ruleset, vrrp } = this.#sources;
    const { sets } = this.#sets;
    const tables = ruleset.error === null ? this.#tables : null;
    const forwarded = this.#forwardedWithMemberSets();
    const needed = forwarded && wholeView(forwarded)?.sets;
    const neededSets = sets.filter(({ used }) => needed?.includes(used.name));
    const setErrors = neededSets.map((it) => it.error);
    const lacksRules = tables === null && ruleset.error === null;
    const lacksSet = neededSets.some((it) => (it.listing ?? it.error ?? this.#setError) === null);
    const gaps = [
      ...[ruleset.error, this.#setError, ...setErrors],
      ...((tables && this.#forwarded.current?.gaps) ?? []),
      this.#sets.lacksAny(needed ?? []) ? `the rules use more than ${SETS_MAX} sets` : null,
    ];
    return {
      values: this.normalizer.interfaces.sysctls(this.#values),
      tables: tables && Object.fromEntries([...tables].map(([name, it]) => [name, it.digest])),
      sets: Object.fromEntries(
        sets.flatMap(({ used, listing }) => (listing ? [[used.name, listing.digest]] : [])),
      ),
      forwarded,
      ...(this.#tables && { naming: this.#naming.current }),
      isChanging: this.#isChanging,
      isListing: lacksRules || lacksSet,
      blocklists: sets.filter(({ used }) => used.isBlocklist).map(({ used }) => used.name),
      vips: vrrp.vips()?.map(({ address }) => address) ?? null,
      interfaces: this.#interfaces,
      routes: this.#routes,
      protocols: this.#protocols,
      nat: this.#nat,
      multipath: this.#multipath.current,
      gaps: [...new Set(gaps.filter((it) => it !== null))],
    };
  }

  /** The interfaces with VIPs of an IP version, under the names of the comparison. */
  devices(version: 4 | 6): readonly string[] {
    const vips = this.#vips().filter(({ address }) => isIP(address) === version);
    return [...new Set(vips.flatMap(({ device }) => device ?? []))];
  }

  document(digest: string): string | undefined {
    const listings = [
      ...(this.#tables?.values() ?? []),
      ...(this.#forwarded.current?.listings ?? []),
      ...this.#sets.sets.map((it) => it.listing),
    ];
    return listings.find((it) => it?.documents.has(digest))?.documents.get(digest);
  }

  /** One call at a time. @param isUrgent an operator waits, so the pacing does not apply */
  async check(
    normalizer: Normalizer,
    isUrgent: boolean,
    needs: PeerNeeds = { links: [], needsProtocols: false },
  ): Promise<void> {
    const { ruleset } = this.#sources;
    if (isUrgent) await ruleset.refresh();
    if (isUrgent || this.#pace.isDue) this.#readValues(isUrgent);
    if (needs.needsProtocols) await this.#readProtocols(isUrgent);
    const isNew = await this.#followInputs(normalizer, needs, isUrgent);
    // Rules that never stop changing are compared after each listing.
    const isChanging = !isNew && ruleset.isChanging();
    if (isChanging !== this.#isChanging) this.#onChange();
    this.#isChanging = isChanging;
    // Interfaces and sets change together with the rules.
    const when = isUrgent ? 'now' : isChanging ? 'later' : 'paced';
    if (await this.#forwarded.check(needs.links, when)) {
      await this.#followInputs(normalizer, needs, true);
      this.#onChange();
    }
    if (when === 'later') return;
    const { names, current } = this.#naming;
    if (await this.#multipath.check(names, current.places, isUrgent)) this.#onChange();
    this.#isUrgent ||= isUrgent;
    const checked = this.#checkSets();
    if (isUrgent) await checked;
  }

  async stop(): Promise<void> {
    await this.#sets.stop(this.#checkSets);
    this.#sysctls.close();
  }

  #vips(): VirtualAddress[] {
    const { interfaces } = this.normalizer;
    const vips = this.#sources.vrrp.vips() ?? [];
    return vips.map((it) => ({ ...it, device: it.device && interfaces.of(it.device) }));
  }

  /** @returns whether the tables had to be made again */
  async #followInputs(base: Normalizer, needs: PeerNeeds, readsLinks: boolean): Promise<boolean> {
    const { ruleset, vrrp } = this.#sources;
    const inputs = [base, ruleset.texts, ruleset.error, vrrp.vips(), this.#isDirector];
    const hasNewInput = inputs.some((it, at) => it !== this.#inputs[at]);
    if (ruleset.texts !== null && (hasNewInput || readsLinks)) {
      const before = this.#naming.current;
      this.#naming.read(vrrp.vips() ?? [], ruleset.texts);
      if (!isDeepStrictEqual(before, this.#naming.current)) this.#onChange();
    }
    if (needs.naming) this.#naming.match(needs.naming.id, needs.naming.peers);
    const { names } = this.#naming;
    const hasNewNames = names !== this.normalizer.interfaces;
    if (!hasNewInput && !hasNewNames) return false;
    if (hasNewNames || base !== this.#inputs[0]) this.normalizer = base.withInterfaces(names);
    // After a failure, the next check makes them again.
    this.#inputs = [];
    await this.#readTables(this.normalizer, needs.links);
    this.#inputs = inputs;
    this.#routesDueMs = 0;
    this.#onChange();
    return true;
  }

  #forwardedWithMemberSets(): Forwarded | null {
    const forwarded = this.#forwarded.current?.forwarded;
    if (forwarded === undefined) return null;
    const views = Object.entries(forwarded.views).map(([key, view]) => [
      key,
      { ...view, sets: this.#sets.withMembers(view.sets) },
    ]);
    return { ...forwarded, views: Object.fromEntries(views) };
  }

  async #readProtocols(isUrgent: boolean): Promise<void> {
    if (!isUrgent && performance.now() < this.#protocolsDueMs) return;
    const protocols = await usedProtocols();
    this.#protocolsDueMs = performance.now() + protocolsPollMs;
    if (protocols.join() !== this.#protocols.join()) this.#onChange();
    this.#protocols = protocols;
  }

  async #runSetCheck(): Promise<void> {
    const [isUrgent, before] = [this.#isUrgent, this.#setError];
    this.#isUrgent = false;
    this.#setError = await this.#sets.check(isUrgent).then(() => null, messageOf);
    if (this.#setError !== before) this.#onChange();
  }

  #readValues(isUrgent: boolean): void {
    const startMs = performance.now();
    const [before, values] = [this.#values, this.#sysctls.read(isUrgent)];
    const helpers = loadedHelpers();
    values.set('helpers', helpers);
    // A NAT module needs its conntrack module, so most sites are spared the search.
    values.set('modules NAT helpers', helpers && loadedNatHelpers());
    // An urgent read also scans the directories, and its cost must not put off the next poll.
    if (!isUrgent) this.#pace.ran(startMs);
    this.#isDirector = hasVirtualServers();
    const isSame =
      values.size === before.size && [...values].every(([name, it]) => before.get(name) === it);
    if (isSame && startMs < this.#routesDueMs) return;
    this.#routesDueMs = startMs + routesPollMs;
    const routes = ([4, 6] as const)
      .filter(
        (it) => this.#routes.includes(`ipv${it}`) || this.devices(it).length > 1 || hasRouted(it),
      )
      .map((it) => `ipv${it}`);
    if (isSame && routes.length === this.#routes.length) return;
    this.#values = values;
    this.#routes = routes;
    this.#onChange();
  }

  async #readTables(normalizer: Normalizer, links: readonly Links[]): Promise<void> {
    const { texts } = this.#sources.ruleset;
    if (texts === null) return;
    const vips = this.current.vips ?? [];
    const { interfaces } = normalizer;
    const all = await inSlices(normalizer.tables(await inSlices(tablesOf(texts, vips))));
    const tables = new Map([...all].filter(([name]) => !normalizer.ignores(name)));
    const listings = new Map<string, Listing>();
    for (const [name, lines] of tables) {
      listings.set(name, await inSlices(listingOf(lines, (it) => normalizer.line(it))));
    }
    const sets = await inSlices(usedSets(tables));
    this.#interfaces = await inSlices(vipInterfaces(tables, this.#vips()));
    const withVips = [...this.devices(4), ...this.devices(6)];
    await this.#forwarded.onRules(
      { tables, normalizer, withVips, isDirector: this.#isDirector },
      links,
    );
    const needed = new Set(wholeView(this.#forwarded.current!.forwarded)?.sets);
    sets.sort((a, b) => Number(needed.has(b.name)) - Number(needed.has(a.name)));
    this.#sets.watch(sets, normalizer);
    this.#tables = listings;
    this.#nat = await inSlices(
      sourceNatFacts(texts, networkInterfaces(), (it) => interfaces.line(it)),
    );
    await inSlices(this.#multipath.onRules(tables, this.#nat));
  }
}
