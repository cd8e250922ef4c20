import { isDeepStrictEqual } from 'node:util';
import type { FlowFields } from '@raftwall/flow-table';
import type { Activity } from '../../base/ports.ts';
import { Alarm, nextBeatMs } from '../../base/tasks.ts';
import type { PeerMessage } from '../../cluster/calls/messages.ts';
import type { NodeContext } from '../../cluster/log/node-context.ts';
import { never } from '../../cluster/role/deadlines.ts';
import { activeOf, type PathFacts } from '../../cluster/role/state.ts';
import { ActiveSide } from './active-side.ts';
import {
  type Compared,
  distinct,
  evidenceMs,
  type PathFinding,
  type PathStatus,
  statusOf,
} from './findings.ts';
import type { FlowClasses } from './flow-classes.ts';
import { FlowFindings } from './flow-findings.ts';
import { Layout, type LinkIdentity } from './layout.ts';
import {
  Hearing,
  hearingAsActive,
  isLinkProven,
  linkFinding,
  versusActive,
} from './link-results.ts';
import { type LinkTargets, noTargets, targetsOf, withOwnGateways } from './link-targets.ts';
import type { LinkWatch } from './link-watch.ts';
import { MasterFault } from './master-fault.ts';
import { Memo } from './memo.ts';
import { decodePathMessage, type PathMessage, type PlannedLink, type Summary } from './messages.ts';
import { NeighborChecks, type NeighborChecksDependencies } from './neighbor-checks.ts';
import type { Network, TakeoverAdditions } from './network.ts';
import { beatMs, replyMs, retryMs, roundMs } from './pace.ts';
import { PathPeers } from './path-peers.ts';
import { StandbyRoutes } from './standby-routes.ts';
import { Takeovers, type TakeoversDependencies } from './takeovers.ts';
import { TrafficEvidence } from './traffic-evidence.ts';

/** How long a standby waits for the paths of an active node. One that sends nothing at all has the checks off. */
const awaitMs = { silent: 1_000, otherwise: 10_000 } as const;

export interface PathChecksDependencies
  extends NodeContext,
    NeighborChecksDependencies,
    Omit<TakeoversDependencies, 'onError'> {
  readonly network: Network;
  readonly activity: Activity;
  /** Of this group, and of all groups. Each is the same object until it changes, and so is `floating`. */
  readonly vips: () => ReadonlySet<string>;
  readonly allVips: () => readonly string[];
  readonly floating: () => readonly string[];
  readonly carries: (flow: FlowFields) => boolean;
  /** Whether the table has the flows of this kernel. */
  readonly isCaptured: () => boolean;
  readonly forwardedPackets: () => number;
}

/** Checks whether this firewall can forward one traffic group, by comparing its neighbors and routes with those of the others (ADR 22). */
export class PathChecks {
  /** For the role machine. */
  facts: PathFacts = { isPending: true, failure: null, successors: [], versusActive: 'unknown' };
  failures: readonly Compared[] = [];
  readonly masterFault: MasterFault = new MasterFault();
  readonly traffic: TrafficEvidence;
  readonly #node: string;
  readonly #group: string;
  readonly #dependencies: PathChecksDependencies;
  readonly #alarm: Alarm;
  readonly #peers: PathPeers;
  readonly #neighbors: NeighborChecks;
  readonly #takeovers: Takeovers;
  readonly #memos = {
    layout: new Memo<Layout>(),
    targets: new Memo<LinkTargets>(),
    summary: new Memo<Summary>(),
  };
  /** The last node to be active. */
  #active: string | null = null;
  #activeSide: ActiveSide | null = null;
  #standbyRoutes: StandbyRoutes;
  #plan: readonly PlannedLink[] = [];
  #targets = noTargets;
  /** The interfaces that were checked under the active node before. */
  #formerLinks: readonly string[] = [];
  #findings: readonly Compared[] = [];
  #summary: Summary | null = null;
  /** With these it has compared all paths of the active node. null while that is still to do. */
  #comparedWith: TakeoverAdditions | null = null;
  #awaitingSinceMs = never;
  /** A standby has asked for all paths. */
  #isAsked = false;
  #vrrpSinceMs = 0;
  #situation: string | null = null;
  #isRunning = false;
  #lastError = '';

  constructor(node: string, group: string, dependencies: PathChecksDependencies) {
    this.#node = node;
    this.#group = group;
    this.#dependencies = dependencies;
    this.#alarm = new Alarm(dependencies.clock, () => this.#run());
    this.#peers = new PathPeers(node, group, dependencies);
    this.#neighbors = new NeighborChecks(dependencies);
    this.#takeovers = new Takeovers({ ...dependencies, onError: (it) => this.#onError(it) });
    this.#standbyRoutes = new StandbyRoutes(dependencies.network);
    this.traffic = new TrafficEvidence({
      ...dependencies,
      neighbors: this.#neighbors,
      takeovers: this.#takeovers,
      routeGaps: () => this.#standbyRoutes.gaps,
    });
  }

  get arrivalMs(): number {
    return this.#takeovers.arrivedAfterMs;
  }

  /** As in `Takeovers`. */
  get isArriving(): boolean {
    return this.#takeovers.isArriving(this.#dependencies.clock.nowMs());
  }

  /** Of this firewall or another one; undefined if that one reports none. */
  statusOf(member: string): PathStatus | undefined {
    return (member === this.#node ? this.#summary : this.#peers.all.get(member)?.summary)?.status;
  }

  /** For one request of `explain`, or for one count of the coverage. */
  flowFindings(findings: readonly PathFinding[] = this.#findings): FlowFindings {
    const { network } = this.#dependencies;
    return new FlowFindings(findings, this.#targets.counterparts.values(), network);
  }

  get flowClasses(): FlowClasses | null {
    return this.#activeSide?.flowClasses ?? null;
  }

  /** This firewall's name for an interface of another one. */
  ownLinkName(link: LinkIdentity): string {
    return (this.#layout.counterpartOf(link) ?? link).name;
  }

  /** Call it before the role machine starts, so that it learns of a change of the VRRP state first. */
  start(): void {
    const { activity, clock } = this.#dependencies;
    let wasMaster = activity.mastering;
    this.#isRunning = true;
    this.#vrrpSinceMs = clock.nowMs();
    activity.onChange(() => {
      this.#catchingErrors((nowMs) => this.#followRole(nowMs));
      if (activity.mastering === wasMaster) return;
      wasMaster = activity.mastering;
      this.#vrrpSinceMs = clock.nowMs();
      // It may be MASTER only because its interfaces have just failed.
      this.facts = { ...this.facts, versusActive: 'unknown' };
      this.#neighbors.hurry();
      this.#alarm.set(0);
    });
    this.check();
  }

  stop(): void {
    this.#isRunning = false;
    this.#alarm.stop();
    this.#dependencies.network.close();
  }

  /** The log or the role may have changed. */
  check(): void {
    const { state, consensus, isCaptured, network } = this.#dependencies;
    const active = activeOf(state.group(this.#group));
    // After a boot, keepalived.conf is known only when keepalived runs. Until then, a missing route was merely untested.
    const isOutdated = this.#comparedWith !== null && this.#comparedWith !== network.additions();
    if (isOutdated) this.#comparedWith = null;
    const situation = `${active} ${consensus.status().quorum} ${isCaptured()} ${state.members().length}`;
    if (!this.#isRunning || (situation === this.#situation && !isOutdated)) return;
    this.#situation = situation;
    if (active !== this.#active || isOutdated)
      this.facts = { ...this.facts, isPending: true, versusActive: 'unknown' };
    this.#alarm.set(0);
  }

  onMessage({ node, operations }: PeerMessage): void {
    const message = this.#dependencies.state.member(node) ? decodePathMessage(operations) : null;
    if (message !== null) this.#catchingErrors((nowMs) => this.#receive(node, message, nowMs));
  }

  #run(): void {
    this.#catchingErrors((nowMs) => {
      this.#alarm.set(nextBeatMs(nowMs, roundMs));
      this.#advance(nowMs);
    });
  }

  #catchingErrors(work: (nowMs: number) => void): void {
    try {
      // A timer may ring a little early.
      if (this.#isRunning) work(this.#dependencies.clock.nowMs() + 1);
    } catch (error) {
      this.#onError(error);
    }
  }

  /** A check that cannot run must not hold anything up. */
  #onError(error: unknown): void {
    const { logger } = this.#dependencies;
    if (String(error) !== this.#lastError)
      logger.warn({ err: error }, 'Could not check the interfaces and routes');
    this.#lastError = String(error);
    this.failures = [];
    this.#findings = [];
    this.#summary = null;
    this.#setFacts({ isPending: false, failure: null, successors: [], versusActive: 'no-worse' });
  }

  #receive(peer: string, message: PathMessage, nowMs: number): void {
    switch (message.kind) {
      case 'state': {
        const before = this.#peers.all.get(peer);
        this.#peers.onState(peer, message, nowMs);
        this.#isAsked ||= message.wantsPaths && this.#activeSide !== null;
        const isSame = message.version === before?.version && message.isSound === before.isSound;
        // A move needs a failure that is newer than the standby's repair.
        if (message.isSound && !before?.isSound && this.failures.length > 0)
          this.#neighbors.hurry((it) => it.silence.isFailed);
        if (!isSame || message.wantsPaths || message.knows === '') this.#advance(nowMs);
        break;
      }
      case 'doubts': {
        if (!this.#peers.known.includes(peer)) break;
        const requests = withOwnGateways(message.doubts, this.#standbyRoutes.ownGateways);
        this.#neighbors.onRequests(peer, requests, this.#layout, nowMs);
        this.#alarm.set(this.#neighbors.dueAtMs(nowMs));
        break;
      }
      case 'evidence':
        this.#neighbors.onEvidence(peer, message.evidence, nowMs);
        this.#alarm.set(this.#neighbors.dueAtMs(nowMs));
        break;
      case 'paths':
        if (peer === this.#active && this.#peers.all.get(peer)?.summary?.plan)
          this.#compare(peer, message, nowMs);
        break;
      case 'routes':
        this.#activeSide?.routes.onRoutes(peer, message, nowMs);
        this.#advance(nowMs);
    }
  }

  #compare(
    active: string,
    { paths, isWhole }: Extract<PathMessage, { kind: 'paths' }>,
    nowMs: number,
  ): void {
    const layout = this.#layout;
    const { counterparts } = this.#followPlan(layout, nowMs);
    const usedLinks = new Set([...this.#formerLinks, ...this.#targets.neighbors.keys()]);
    const inputs = {
      node: this.#node,
      active,
      layout,
      counterparts,
      usedLinks,
      takeovers: this.#takeovers,
    };
    const { worse, better, present } = this.#standbyRoutes.compare(paths, inputs, nowMs);
    if (worse.length + better.length > 0)
      this.#peers.send([active], { kind: 'routes', worse, better });
    if (!this.#hasRole) this.#takeovers.notePresent(present, nowMs);
    if (isWhole) this.#comparedWith = layout.additions;
    const hasNews = worse.length > 0 || this.facts.isPending || this.failures.length > 0;
    if (hasNews) this.#advance(nowMs);
  }

  get #layout(): Layout {
    const { network, state, activity, allVips, vips, floating } = this.#dependencies;
    const members = state.members().filter(({ id }) => id !== this.#node);
    const macsOf = (id: string): Summary['macs'] | undefined =>
      this.#peers.all.get(id)?.summary?.macs;
    const own = {
      node: this.#node,
      isMaster: activity.mastering && this.#active === this.#node,
      canProbe: network.canProbe,
      links: network.links(),
      additions: network.additions(),
      vips: allVips(),
      groupVips: vips(),
      floating: floating(),
    };
    const inputs = members.flatMap(({ id, addresses }) => [addresses, macsOf(id)]);
    return this.#memos.layout.get([...Object.values(own), ...inputs], () => {
      const others = members.map((it) => ({ ...it, macs: new Map(macsOf(it.id)) }));
      return new Layout({ ...own, others });
    });
  }

  /** Another failover manager may have put the VIPs on a node that is not active. */
  get #hasRole(): boolean {
    return this.#dependencies.activity.mastering || this.#layout.hasGroupVip;
  }

  #followRole(nowMs: number): void {
    this.traffic.followRole(this.#hasRole, nowMs);
    this.#alarm.set(this.#takeovers.dueAtMs);
  }

  #advance(nowMs: number): void {
    const peers = this.#peers;
    peers.expire(nowMs);
    this.#followRole(nowMs);
    this.#followActive(nowMs);
    const layout = this.#layout;
    const isWhole = this.#isAsked && this.#dependencies.isCaptured();
    const paths = this.#activeSide?.advance(layout, isWhole, nowMs) ?? null;
    this.#followPlan(layout, nowMs);
    this.traffic.followTraffic(layout, nowMs);
    const { requests, evidence } = this.#neighbors.advance(nowMs);
    this.#conclude(layout, nowMs);
    if (requests.length > 0) peers.send(peers.all.keys(), { kind: 'doubts', doubts: requests });
    for (const [peer, it] of evidence) peers.send([peer], { kind: 'evidence', evidence: it });
    if (paths !== null && (isWhole || paths.length > 0)) {
      peers.send(peers.all.keys(), { kind: 'paths', paths, isWhole });
      this.#isAsked &&= !isWhole;
    }
    // The traffic may come here, and the same fault may have hit another interface of this firewall.
    if (evidence.get(this.#active ?? '')?.some((it) => it.hasReply))
      this.#neighbors.hurry((it) => nowMs - it.probedAtMs >= beatMs && it.silence.misses === 0);
    this.#alarm.set(this.#neighbors.dueAtMs(nowMs));
    this.#alarm.set(this.#activeSide?.dueAtMs(nowMs) ?? never);
  }

  #followActive(nowMs: number): void {
    const { state, network, consensus } = this.#dependencies;
    const active = activeOf(state.group(this.#group)) ?? this.#active;
    if (active !== this.#active) {
      this.#active = active;
      this.#formerLinks = [...this.#targets.counterparts.values()].flatMap(
        (it) => it.link?.name ?? [],
      );
      this.#activeSide = active === this.#node ? this.#newActiveSide(nowMs) : null;
      this.#standbyRoutes = new StandbyRoutes(network);
      this.#comparedWith = null;
      this.#awaitingSinceMs = never;
    }
    this.#standbyRoutes.expire(nowMs);
    if (!this.#peers.all.has(active ?? '')) this.#comparedWith = null;
    const isAwaiting =
      active !== null &&
      active !== this.#node &&
      this.#comparedWith === null &&
      consensus.status().quorum;
    this.#awaitingSinceMs = isAwaiting ? Math.min(this.#awaitingSinceMs, nowMs) : never;
  }

  #newActiveSide(nowMs: number): ActiveSide {
    const hosts = [...this.#targets.counterparts.values()].flatMap(({ planned, link }) =>
      link ? planned.hosts.map((address) => ({ link: link.name, address })) : [],
    );
    const dependencies = {
      ...this.#dependencies,
      takeovers: this.#takeovers,
      flowsVersion: (): string => {
        const { epoch, nextSequence } = this.#dependencies.state.group(this.#group);
        return `${epoch} ${nextSequence}`;
      },
      areHostsGone: (link: string): boolean =>
        this.#neighbors.links.get(link)?.areHostsGone === true,
      onTables: (): void => this.#alarm.set(0),
      onError: (error: unknown): void => this.#onError(error),
    };
    return new ActiveSide(
      this.#node,
      dependencies,
      { hosts, paths: this.#standbyRoutes.unrouted },
      nowMs,
    );
  }

  /** The last plan stays in force until a new active node has its own. */
  #followPlan(layout: Layout, nowMs: number): LinkTargets {
    const plan =
      this.#activeSide?.plan ??
      this.#peers.all.get(this.#active ?? '')?.summary?.plan ??
      this.#plan;
    const peers = this.#peers.known;
    const { ownGateways } = this.#standbyRoutes;
    this.#plan = plan;
    const inputs = [layout, plan, ...peers, ...new Set(ownGateways.map((it) => it.address))];
    const targets = this.#memos.targets.get(inputs, () =>
      targetsOf({ node: this.#node, layout, plan, peers, ownGateways }),
    );
    if (targets !== this.#targets) this.#neighbors.setNeighbors(layout, targets.neighbors, nowMs);
    this.#targets = targets;
    return targets;
  }

  /** Turns the findings into facts for the role machine, and into a summary for the other firewalls. */
  #conclude(layout: Layout, nowMs: number): void {
    const peers = this.#peers.all;
    const compared = this.#linksOfActive();
    for (const [link, theirs] of compared) if (theirs === Hearing.nothing) link.excuse();
    const links = [...this.#neighbors.links.values()];
    const findings = distinct([
      ...links.flatMap((it) => linkFinding(it, layout, this.#takeovers) ?? []),
      ...this.#targets.untested.filter((it) => !isLinkProven(it.interface, this.#takeovers)),
      ...(this.#activeSide?.routes.findings ?? []),
      ...this.#standbyRoutes.findings,
    ]);
    const failures = findings.filter((it) => it.state === 'fails');
    const waitMs = peers.has(this.#active ?? '') ? awaitMs.otherwise : awaitMs.silent;
    const isAwaiting =
      this.#activeSide === null &&
      this.#comparedWith === null &&
      nowMs < this.#awaitingSinceMs + waitMs;
    const isPending =
      isAwaiting || this.#standbyRoutes.isPending || this.#neighbors.isPending(nowMs);
    const isSuccessor = (id: string): boolean => {
      const { isSound, soundSinceMs } = peers.get(id)!;
      const freshMs = Math.max(soundSinceMs, nowMs - evidenceMs);
      return isSound && failures.some(({ worksOn }) => (worksOn.get(id) ?? -1) >= freshMs);
    };
    const isMaster = this.#dependencies.activity.mastering;
    const rivalry = isMaster ? versusActive(compared, this.#vrrpSinceMs) : 'no-worse';
    const versus = isAwaiting ? 'unknown' : rivalry;
    this.failures = failures;
    this.masterFault.observe(failures[0], isMaster, this.#vrrpSinceMs, nowMs);
    this.#findings = findings;
    this.#setFacts({
      isPending,
      failure: failures[0]?.message ?? null,
      successors: failures.length === 0 ? [] : [...peers.keys()].filter(isSuccessor),
      versusActive: versus,
      isActiveFailing: this.statusOf(this.#active ?? '')?.findings[0]?.state === 'fails',
    });
    this.#summary = this.#summaryOf(findings, layout);
    const wantsPaths = isAwaiting && this.#awaitingSinceMs !== never;
    const isSound =
      !isPending && failures.length === 0 && this.#dependencies.activity.state !== 'STOP';
    this.#peers.publish({ summary: this.#summary, wantsPaths, isSound }, nowMs);
    if (wantsPaths) this.#alarm.set(nowMs + retryMs);
    const isBlocking = isPending || versus === 'unknown';
    if (isBlocking && this.#neighbors.probedAtMs === nowMs) this.#alarm.set(nowMs + replyMs);
  }

  #summaryOf(findings: readonly Compared[], layout: Layout): Summary {
    const { links } = this.#neighbors;
    const plan = this.#activeSide?.plan ?? null;
    const hearing = (plan ?? []).map(({ name }) => hearingAsActive(links.get(name)));
    const names = [...links.keys()];
    const inputs = [plan, layout, ...names, ...hearing, ...findings.map((it) => it.message)];
    return this.#memos.summary.get(inputs, () => ({
      status: statusOf(names, findings, layout.links),
      plan,
      hearing,
      macs: layout.macs,
    }));
  }

  /** This firewall's interfaces to the networks of another active node, each with that node's `Hearing`. */
  #linksOfActive(): [LinkWatch, number][] {
    const theirs = this.#peers.all.get(this.#active ?? '')?.summary;
    if (theirs?.plan !== this.#plan) return [];
    return [...this.#targets.counterparts.values()].flatMap(({ link }, at) => {
      const watch = this.#neighbors.links.get(link?.name ?? '');
      return watch ? [[watch, theirs.hearing[at] ?? Hearing.nothing]] : [];
    });
  }

  #setFacts(facts: PathFacts): void {
    if (isDeepStrictEqual(facts, this.facts)) return;
    this.facts = facts;
    this.#dependencies.wake();
  }
}
