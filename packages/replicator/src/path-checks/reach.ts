import { isDeepStrictEqual } from 'node:util';
import type { FlowFields } from '@raftwall/flow-table';
import type { PeerMessage } from '../calls/messages.ts';
import type { NodeContext } from '../log/node-context.ts';
import type { Activity } from '../ports.ts';
import { never } from '../role/deadlines.ts';
import { activeOf, type ReachFacts } from '../role/state.ts';
import { Alarm, nextBeatMs } from '../tasks.ts';
import { ActiveSide } from './active-side.ts';
import { type Compared, distinct, type PathStatus, statusOf } from './findings.ts';
import { FlowFindings } from './flow-findings.ts';
import { Layout } from './layout.ts';
import { type LinkTargets, noTargets, targetsOf, withOwnGateways } from './link-targets.ts';
import { MasterFault } from './master-fault.ts';
import { Memo } from './memo.ts';
import {
  decodeReachMessage,
  type PlannedLink,
  type ReachMessage,
  type Summary,
} from './messages.ts';
import { NeighborChecks } from './neighbor-checks.ts';
import type { Network, TakeoverAdditions } from './network.ts';
import { replyMs, retryMs, roundMs } from './pace.ts';
import { ReachPeers } from './reach-peers.ts';
import { StandbyRoutes } from './standby-routes.ts';

/** How long a standby waits for the paths of an active node. One that sends nothing at all has the checks off. */
const awaitMs = { silent: 1_000, otherwise: 10_000 } as const;
/** So long after a change of the VRRP state, the notify scripts are done. */
const scriptsDoneMs = 30_000;
const permanentMax = 4_096;

export interface ReachDependencies extends NodeContext {
  readonly network: Network;
  readonly activity: Activity;
  /** Of this group, and of all groups. Each is the same object until it changes, and so is `floating`. */
  readonly vips: () => ReadonlySet<string>;
  readonly allVips: () => readonly string[];
  readonly floating: () => readonly string[];
  readonly carries: (flow: FlowFields) => boolean;
  /** Whether the table has the flows of this kernel. */
  readonly isCaptured: () => boolean;
}

/** Checks whether this firewall can forward one traffic group, by comparing its neighbors and routes with those of the others (ADR 22). */
export class Reach {
  /** For the role machine. */
  facts: ReachFacts = { isPending: true, failure: null, successors: [], versusActive: 'unknown' };
  failures: readonly Compared[] = [];
  readonly masterFault: MasterFault = new MasterFault();
  readonly #node: string;
  readonly #group: string;
  readonly #dependencies: ReachDependencies;
  readonly #alarm: Alarm;
  readonly #peers: ReachPeers;
  readonly #neighbors: NeighborChecks;
  readonly #memos = {
    layout: new Memo<Layout>(),
    targets: new Memo<LinkTargets>(),
    summary: new Memo<Summary>(),
  };
  /** The networks whose routes this firewall needs as a standby too: it has had them as one, or a takeover has not brought them. */
  readonly #permanent = new Set<string>();
  /** The last node to be active. */
  #active: string | null = null;
  #activeSide: ActiveSide | null = null;
  #standbyRoutes: StandbyRoutes;
  #plan: readonly PlannedLink[] = [];
  #targets = noTargets;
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

  constructor(node: string, group: string, dependencies: ReachDependencies) {
    this.#node = node;
    this.#group = group;
    this.#dependencies = dependencies;
    this.#alarm = new Alarm(dependencies.clock, () => this.#run());
    this.#peers = new ReachPeers(node, group, dependencies);
    this.#neighbors = new NeighborChecks(dependencies.network);
    this.#standbyRoutes = new StandbyRoutes(dependencies.network);
  }

  /** Of this firewall or another one; undefined if that one reports none. */
  statusOf(member: string): PathStatus | undefined {
    return (member === this.#node ? this.#summary : this.#peers.all.get(member)?.summary)?.status;
  }

  /** For one request of `explain`. */
  flowFindings(): FlowFindings {
    const { network } = this.#dependencies;
    return new FlowFindings(this.#findings, this.#targets.counterparts.values(), network);
  }

  /** Call it before the role machine starts, so that it learns of a change of the VRRP state first. */
  start(): void {
    const { activity, clock } = this.#dependencies;
    let wasMaster = activity.mastering;
    this.#isRunning = true;
    this.#vrrpSinceMs = clock.nowMs();
    activity.onChange(() => {
      if (activity.mastering === wasMaster) return;
      wasMaster = activity.mastering;
      this.#vrrpSinceMs = clock.nowMs();
      // It may be MASTER only because its interfaces have just failed.
      this.facts = { ...this.facts, versusActive: 'unknown' };
      this.#neighbors.hurry(0);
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
    const message = this.#dependencies.state.member(node) ? decodeReachMessage(operations) : null;
    if (message !== null) this.#guarded((nowMs) => this.#receive(node, message, nowMs));
  }

  #run(): void {
    this.#guarded((nowMs) => {
      this.#alarm.set(nextBeatMs(nowMs, roundMs));
      this.#advance(nowMs);
    });
  }

  #guarded(work: (nowMs: number) => void): void {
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

  #receive(peer: string, message: ReachMessage, nowMs: number): void {
    switch (message.kind) {
      case 'state': {
        const before = this.#peers.all.get(peer);
        this.#peers.onState(peer, message, nowMs);
        this.#isAsked ||= message.wantsPaths && this.#activeSide !== null;
        const isSame = message.version === before?.version && message.isSound === before.isSound;
        if (!isSame || message.wantsPaths || message.knows === '') this.#advance(nowMs);
        break;
      }
      case 'doubts': {
        const doubts = withOwnGateways(message.doubts, this.#standbyRoutes.ownGateways);
        const evidence = this.#neighbors.onDoubts(peer, doubts, this.#layout, nowMs);
        if (evidence.length > 0) this.#peers.send([peer], { kind: 'evidence', evidence });
        // The traffic may come here, and the same fault may have hit another interface of this firewall.
        if (peer === this.#active && evidence.some((it) => it.hasReply)) this.#neighbors.hurry();
        this.#alarm.set(this.#neighbors.dueAtMs);
        break;
      }
      case 'evidence':
        this.#neighbors.onEvidence(peer, message.evidence, nowMs);
        break;
      case 'paths':
        if (peer === this.#active && this.#peers.all.get(peer)?.summary?.plan)
          this.#compare(peer, message, nowMs);
        break;
      case 'routes':
        this.#activeSide?.routes.onRoutes(peer, message, this.#layout, nowMs);
        this.#advance(nowMs);
    }
  }

  #compare(
    active: string,
    { paths, isWhole }: Extract<ReachMessage, { kind: 'paths' }>,
    nowMs: number,
  ): void {
    const layout = this.#layout;
    const { counterparts } = this.#followPlan(layout);
    const inputs = { node: this.#node, active, layout, counterparts, permanent: this.#permanent };
    const { worse, better, present } = this.#standbyRoutes.compare(paths, inputs, nowMs);
    if (worse.length + better.length > 0)
      this.#peers.send([active], { kind: 'routes', worse, better });
    const isSettled =
      !this.#dependencies.activity.mastering && nowMs - this.#vrrpSinceMs >= scriptsDoneMs;
    if (isSettled) this.#notePermanent(present);
    if (isWhole) this.#comparedWith = layout.additions;
    const hasNews = worse.length > 0 || this.facts.isPending || this.failures.length > 0;
    if (hasNews) this.#advance(nowMs);
  }

  #notePermanent(networks: readonly string[]): void {
    for (const it of networks) if (this.#permanent.size < permanentMax) this.#permanent.add(it);
  }

  get #layout(): Layout {
    const { network, state, allVips, floating } = this.#dependencies;
    const members = state.members().filter(({ id }) => id !== this.#node);
    const own = {
      links: network.links(),
      additions: network.additions(),
      vips: allVips(),
      floating: floating(),
    };
    return this.#memos.layout.get(
      [...Object.values(own), ...members.map((it) => it.addresses)],
      () => new Layout({ ...own, others: new Map(members.map((it) => [it.id, it.addresses])) }),
    );
  }

  #advance(nowMs: number): void {
    const { activity, isCaptured } = this.#dependencies;
    const [layout, peers] = [this.#layout, this.#peers];
    peers.expire(nowMs);
    this.#followActive(nowMs);
    const isWhole = this.#isAsked && isCaptured();
    const paths = this.#activeSide?.advance(layout, isWhole, nowMs) ?? null;
    this.#followPlan(layout);
    const doubts = this.#neighbors.advance(peers.all.size, activity.mastering, nowMs);
    this.#conclude(layout, nowMs);
    if (doubts.length > 0) peers.send(peers.all.keys(), { kind: 'doubts', doubts });
    if (paths !== null && (isWhole || paths.length > 0)) {
      peers.send(peers.all.keys(), { kind: 'paths', paths, isWhole });
      this.#isAsked &&= !isWhole;
    }
    this.#alarm.set(Math.min(this.#neighbors.dueAtMs, this.#activeSide?.dueAtMs(nowMs) ?? never));
  }

  #followActive(nowMs: number): void {
    const { state, network, consensus } = this.#dependencies;
    const active = activeOf(state.group(this.#group)) ?? this.#active;
    if (active !== this.#active) {
      this.#active = active;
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
      flowsVersion: (): string => {
        const { epoch, nextSequence } = this.#dependencies.state.group(this.#group);
        return `${epoch} ${nextSequence}`;
      },
      areHostsGone: (link: string): boolean =>
        this.#neighbors.watches.get(link)?.areHostsGone === true,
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
  #followPlan(layout: Layout): LinkTargets {
    const plan =
      this.#activeSide?.plan ??
      this.#peers.all.get(this.#active ?? '')?.summary?.plan ??
      this.#plan;
    const peers = [...this.#peers.all.keys()];
    const { ownGateways } = this.#standbyRoutes;
    this.#plan = plan;
    const inputs = [layout, plan, ...peers, ...new Set(ownGateways.map((it) => it.address))];
    const targets = this.#memos.targets.get(inputs, () =>
      targetsOf({ node: this.#node, layout, plan, peers, ownGateways }),
    );
    if (targets !== this.#targets) this.#neighbors.setNeighbors(layout, targets.neighbors);
    this.#targets = targets;
    return targets;
  }

  /** Turns the findings into facts for the role machine, and into a summary for the other firewalls. */
  #conclude(layout: Layout, nowMs: number): void {
    const peers = this.#peers.all;
    const lostRoutes = this.#activeSide?.routes.findings ?? [];
    this.#notePermanent(lostRoutes.flatMap((it) => it.network ?? []));
    const findings = distinct([
      ...this.#neighbors.findings(this.#node, nowMs),
      ...this.#targets.untested,
      ...lostRoutes,
      ...this.#standbyRoutes.findings,
    ]);
    const failures = findings.filter((it) => it.state === 'fails');
    const waitMs = peers.has(this.#active ?? '') ? awaitMs.otherwise : awaitMs.silent;
    const isAwaiting =
      this.#activeSide === null &&
      this.#comparedWith === null &&
      nowMs < this.#awaitingSinceMs + waitMs;
    const isPending =
      isAwaiting || this.#standbyRoutes.isPending || this.#neighbors.isPending(peers.size);
    const isSuccessor = (id: string): boolean =>
      peers.get(id)!.isSound && failures.every(({ worksOn }) => worksOn.includes(id));
    const versusActive = isAwaiting ? 'unknown' : this.#versusActive(nowMs);
    this.failures = failures;
    const isMaster = this.#dependencies.activity.mastering;
    this.masterFault.observe(failures[0], isMaster, this.#vrrpSinceMs, nowMs);
    this.#findings = findings;
    this.#setFacts({
      isPending,
      failure: failures[0]?.message ?? null,
      successors: failures.length === 0 ? [] : [...peers.keys()].filter(isSuccessor),
      versusActive,
      isActiveFailing: this.statusOf(this.#active ?? '')?.findings[0]?.state === 'fails',
    });
    this.#summary = this.#summaryOf(findings, layout, nowMs);
    const wantsPaths = isAwaiting && this.#awaitingSinceMs !== never;
    const isSound =
      !isPending && failures.length === 0 && this.#dependencies.activity.state !== 'STOP';
    this.#peers.publish({ summary: this.#summary, wantsPaths, isSound }, nowMs);
    if (wantsPaths) this.#alarm.set(nowMs + retryMs);
    const isBlocking = isPending || versusActive === 'unknown';
    if (isBlocking && this.#neighbors.probedAtMs === nowMs) this.#alarm.set(nowMs + replyMs);
  }

  #summaryOf(findings: readonly Compared[], layout: Layout, nowMs: number): Summary {
    const { watches } = this.#neighbors;
    const plan = this.#activeSide?.plan ?? null;
    const hearing = (plan ?? []).map(({ name }) => watches.get(name)?.hearingAsActive(nowMs) ?? 0);
    const names = [...watches.keys()];
    const inputs = [plan, layout, ...names, ...hearing, ...findings.map((it) => it.message)];
    return this.#memos.summary.get(inputs, () => ({
      status: statusOf(names, findings, layout.links),
      plan,
      hearing,
    }));
  }

  /** VRRP runs only on interfaces with an address, so only those can explain why this firewall has become MASTER too. */
  #versusActive(nowMs: number): ReachFacts['versusActive'] {
    const theirs = this.#peers.all.get(this.#active ?? '')?.summary?.hearing;
    if (theirs === undefined || !this.#dependencies.activity.mastering) return 'no-worse';
    let lead = 0;
    for (const [at, { link }] of [...this.#targets.counterparts.values()].entries()) {
      const watch = link?.sources.length ? this.#neighbors.watches.get(link.name) : undefined;
      if (watch !== undefined) lead += (theirs[at] ?? 0) - watch.hearing(this.#vrrpSinceMs, nowMs);
    }
    if (lead <= 0 || !this.#dependencies.network.canProbe) return 'no-worse';
    return this.#neighbors.awaitsFirstReply ? 'unknown' : 'worse';
  }

  #setFacts(facts: ReachFacts): void {
    if (isDeepStrictEqual(facts, this.facts)) return;
    this.facts = facts;
    this.#dependencies.wake();
  }
}
