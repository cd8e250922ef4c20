import type { Comparison, NodeStatus, Problem, Replicator, Witness } from '@raftwall/replicator';
import { withMasterVips } from '../../config/declared-vips.ts';
import type { DaemonConfig } from '../../config/options.ts';
import { setName } from '../../config/set-options.ts';
import { messageOf } from '../../runtime/failure-text.ts';
import { coalesced, inSlices } from '../../runtime/pacing.ts';
import { ComparisonResult } from './comparison-result.ts';
import { controlAccessDiffers, controlProblems } from './control-differences.ts';
import type { FirewallSources, PeerNeeds } from './firewall-profile.ts';
import { haveMutualViews } from './forwarded-views.ts';
import { forwardingLack } from './forwarding.ts';
import { firewallsToCompare, incomplete } from './incomplete.ts';
import { haveNaming, namedFirewalls, namingOf, withOwnNames } from './interface-matching.ts';
import type { Naming } from './interface-names.ts';
import { ListingDifferences } from './listing-differences.ts';
import { commonMethod } from './method.ts';
import { multipathProblems } from './multipath-nat.ts';
import { type Gateway, gatewaysOf } from './nat-clients.ts';
import { natPortProblems } from './nat-ports.ts';
import type { Intended } from './normalizer.ts';
import { OwnProfile } from './own-profile.ts';
import { PeerProfiles } from './peer-profiles.ts';
import type { Profile, Profiles } from './profile.ts';
import { listingDocument, memberProfile } from './topics.ts';
import {
  clockProblems,
  PROBLEMS_MAX,
  partialVips,
  valueProblems,
  vipProblems,
} from './value-differences.ts';
import { interfaceProblems } from './vip-interfaces.ts';

export interface MemberComparisonDependencies {
  readonly member: Replicator | Witness;
  /** null on a witness. */
  readonly host: FirewallSources | null;
  readonly revision: () => number;
  readonly config: () => DaemonConfig;
  /** The firewalls are loading the cluster's ruleset. The last result stands meanwhile. */
  readonly areRulesChanging?: () => boolean;
}

/** Every other status of the health watch. */
const intervalMs = 900;

/** Compares all members continuously. The reports carry one digest for each member, and the rest is fetched when that changes. */
export class MemberComparison implements Comparison {
  readonly #dependencies: MemberComparisonDependencies;
  readonly #own: OwnProfile;
  readonly #peers: PeerProfiles;
  readonly #listings: ListingDifferences;
  readonly #pairListings: ListingDifferences;
  readonly #run = coalesced(() => this.#check());
  readonly #result = new ComparisonResult();
  #status: NodeStatus | null = null;
  #announced: ReadonlyMap<string, string | undefined> = new Map();
  #urgent = { own: false, peers: false };
  #lastActive = '';
  #isStopped = false;
  #checkedAtMs = Number.NEGATIVE_INFINITY;
  /** What the problems were made from. */
  #inputs = '';
  #nat: { readonly inputs: string; readonly problems: readonly Problem[] } = {
    inputs: '',
    problems: [],
  };

  constructor(dependencies: MemberComparisonDependencies) {
    const { member, host } = dependencies;
    const { calls } = member.parts;
    calls.serve(memberProfile, () => {
      const { profile, digest } = this.#own;
      return digest === undefined ? undefined : { profile, digest, wallClockMs: Date.now() };
    });
    calls.serve(listingDocument, (digest) => this.#own.firewall?.document(digest));
    host?.ruleset.onChange(() => void this.#run());
    this.#dependencies = dependencies;
    this.#own = new OwnProfile(host);
    this.#peers = new PeerProfiles(calls);
    this.#listings = new ListingDifferences((id, digest) => calls.ask(id, listingDocument, digest));
    this.#pairListings = new ListingDifferences((id, digest) =>
      calls.ask(id, listingDocument, digest),
    );
  }

  get digest(): string | undefined {
    return this.#own.digest;
  }

  get problems(): readonly Problem[] {
    if (this.#status === null) return [];
    const { node } = this.#status;
    const { silent } = this.#peers;
    const notSent = `it does not send its settings to ${node}`;
    return [
      ...this.#result.problems,
      ...silent.map((id) => incomplete(id, notSent, 'not-sent')),
      ...this.#pending
        .filter((id) => !silent.includes(id))
        .map((id) => incomplete(id, 'its rules and sets are still being read', 'pending')),
    ];
  }

  hasCompared(member: string): boolean {
    return this.#result.members.includes(member) && !this.#result.mayBeOutdated;
  }

  get #pending(): string[] {
    if (this.#status === null) return [];
    return firewallsToCompare(this.#status).filter((id) => !this.#result.members.includes(id));
  }

  onStatus(status: NodeStatus, digestOf: (member: string) => string | undefined): void {
    const before = this.#announced;
    const others = status.members.filter(({ id }) => id !== status.node);
    this.#status = status;
    this.#announced = new Map(others.map(({ id }) => [id, digestOf(id)]));
    const hasNews = others.some(({ id }) => digestOf(id) !== before.get(id));
    const isDue = performance.now() - this.#checkedAtMs >= intervalMs;
    if (!hasNews && !isDue && this.#pending.length === 0) return;
    this.#checkedAtMs = performance.now();
    void this.#run();
  }

  /** Reads this machine again, whatever that costs. */
  async refresh(): Promise<Profile> {
    this.#urgent.own = true;
    await this.#run();
    return this.#own.profile;
  }

  compareNow(): Promise<void> {
    this.#urgent.peers = true;
    return this.#run();
  }

  /** The differences between this firewall and one other. @returns null until the rules of both are known */
  async differencesFrom(id: string): Promise<readonly Problem[] | null> {
    const [status, peer] = [this.#status, this.#peers.known.get(id)];
    if (status === null || !peer || peer.digest !== this.#announced.get(id)) return null;
    const profiles: Profiles = new Map([
      [id, peer.profile],
      [status.node, this.#own.profile],
    ]);
    if (!this.digest || [...profiles.values()].some((it) => it.isListing)) return null;
    if (peer.profile.method !== this.#own.profile.method) return null;
    const naming = namingOf(namedFirewalls(new Map([...this.#present(), ...profiles])));
    if (!haveNaming(profiles, naming)) return null;
    return await this.#differences(profiles, naming, status, this.#pairListings);
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#own.firewall?.stop();
  }

  async #check(): Promise<void> {
    const [status, urgent] = [this.#status, this.#urgent];
    if (this.#isStopped || status === null) return;
    this.#urgent = { own: false, peers: false };
    try {
      await this.#peers.update(this.#announced, urgent.peers);
      if (this.#isStopped) return;
      await this.#own.check(
        this.#dependencies.config(),
        this.#intended(),
        urgent.own,
        this.#peerNeeds(status),
      );
      if (!this.#dependencies.areRulesChanging?.()) await this.#compare(status);
    } catch (error) {
      this.#inputs = '';
      this.#result.problems = [incomplete(status.node, messageOf(error), 'unreadable')];
    }
  }

  /** The other members that are reachable. */
  #present(): Profiles {
    const present = [...this.#peers.known].filter(([id]) => this.#announced.get(id));
    return new Map(present.map(([id, it]) => [id, it.profile]));
  }

  #peerNeeds({ node }: NodeStatus): PeerNeeds {
    const [known, present] = [[...this.#peers.known], this.#present()];
    return {
      links: known.flatMap(([, it]) => it.profile.forwarded?.links ?? []),
      needsProtocols: controlAccessDiffers([this.#own.profile, ...present.values()]),
      naming: { id: node, peers: namedFirewalls(present) },
    };
  }

  #intended(): Intended {
    const { member, config } = this.#dependencies;
    const owners = new Map<string, number>();
    for (const { addresses, floating } of member.dependencies.state.members()) {
      for (const it of addresses)
        if (!floating?.includes(it)) owners.set(it, (owners.get(it) ?? 0) + 1);
    }
    const ofPeers = [...this.#present().values()].flatMap((it) => it.ignore);
    return {
      addresses: [...owners.keys()].filter((it) => owners.get(it) === 1).sort(),
      names: member.dependencies.state
        .members()
        .map(({ id }) => id)
        .sort(),
      revision: this.#dependencies.revision(),
      sets: config().sets?.map(setName) ?? [],
      ignore: [...new Set([...(config().comparison?.ignore ?? []), ...ofPeers])].sort(),
      method: commonMethod(this.#present().values()),
    };
  }

  async #compare(status: NodeStatus): Promise<void> {
    const { node, active } = status;
    const { profile, digest, clockMs } = this.#own;
    const { known } = this.#peers;
    const peers = [...known].filter(([id]) => this.#announced.get(id));
    const inputs = [
      digest,
      active,
      JSON.stringify(this.#natGateways(status)),
      peers.map(([, it]) => it.atMs),
      known.size,
    ].join();
    if (inputs === this.#inputs) return;
    const profiles: Profiles = new Map(
      [[node, profile] as const, ...peers.map(([id, it]) => [id, it.profile] as const)].sort(
        ([a], [b]) => Number(b === active) - Number(a === active) || (a < b ? -1 : 1),
      ),
    );
    this.#lastActive = active ?? this.#lastActive;
    this.#informFirewall(profiles);
    const naming = namingOf(namedFirewalls(profiles));
    const found = [
      ...(await this.#differences(profiles, naming, status, this.#listings)),
      ...clockProblems([
        { id: node, minMs: clockMs, maxMs: clockMs },
        ...peers.map(([, it]) => it.clock),
      ]),
      ...[...profiles].flatMap(([id, { gaps }]) =>
        gaps.slice(0, PROBLEMS_MAX).map((it) => incomplete(id, it, 'unreadable')),
      ),
    ];
    const isComparable =
      peers.every(([, it]) => it.profile.basis === profile.basis) &&
      haveNaming(profiles, naming) &&
      (await inSlices(haveMutualViews(profiles)));
    const isFinal = this.#result.update(found, profiles, isComparable);
    this.#inputs = isFinal && this.#listings.isComplete ? inputs : '';
  }

  async #differences(
    profiles: Profiles,
    naming: Naming,
    status: NodeStatus,
    listings: ListingDifferences,
  ): Promise<Problem[]> {
    return [
      ...vipProblems(profiles),
      ...interfaceProblems(profiles),
      ...valueProblems(profiles),
      ...(await listings.problems(profiles)),
      ...controlProblems(profiles),
      ...multipathProblems(profiles),
      ...this.#natProblems(profiles, status),
    ].map((it) => withOwnNames(it, naming));
  }

  /** Null if one firewall assigns all NAT ports towards a host, as with steering. */
  #natGateways(status: NodeStatus): readonly Gateway[] | null {
    const { member, config, host } = this.#dependencies;
    const isSteered = member.dependencies.state.steering.members.length > 0;
    if (!status.routed || isSteered) return null;
    return gatewaysOf(withMasterVips(config(), host?.vrrp.lastConf() ?? null), status);
  }

  /** A firewall that cannot forward stays not ready when the others fail, so their last profiles count. */
  #informFirewall(profiles: Profiles): void {
    const others = [...this.#peers.known.values()].map((it) => it.profile);
    const { profile, firewall } = this.#own;
    const active = this.#peers.known.get(this.#lastActive)?.profile;
    const lack = forwardingLack(profile, others, firewall?.devices(4) ?? [], active);
    this.#dependencies.member.parts.firewall?.onComparison(
      lack && (firewall?.normalizer.interfaces.ownSysctl(lack) ?? lack),
      partialVips(profiles),
    );
  }

  /** Each rule is compared with every other, so the result is kept until they change. */
  #natProblems(profiles: Profiles, status: NodeStatus): readonly Problem[] {
    const gateways = this.#natGateways(status);
    if (gateways === null) return [];
    const facts = [...profiles.keys()]
      .sort()
      .map((node) => ({ node, facts: profiles.get(node)!.nat }));
    const inputs = JSON.stringify([facts, gateways]);
    if (inputs !== this.#nat.inputs)
      this.#nat = { inputs, problems: natPortProblems(facts, gateways) };
    return this.#nat.problems;
  }
}
