import type { LinkStatus, PeerContact } from 'raft-ts';
import type { VrrpMode } from '../../base/options.ts';
import type { ConsensusMember, ConsensusStatus } from '../../base/ports.ts';
import { isWitness } from '../../cluster/log/cluster-state.ts';
import { behindOf } from '../../cluster/members/join-progress.ts';
import { policyOf } from '../../cluster/role/modes/policies.ts';
import type { Comparison } from '../../health/comparison.ts';
import { type Evidence, factsOf } from '../../health/facts/cluster-facts.ts';
import {
  type ConnectionProblem,
  connectionProblem,
} from '../../health/facts/connection-problem.ts';
import { HarmWatch } from '../../health/facts/harm-watch.ts';
import { linkProblems } from '../../health/facts/link-problems.ts';
import { MaintenanceWindows } from '../../health/facts/maintenance-windows.ts';
import { type MasterTimes, masterTimes, withoutReplaced } from '../../health/facts/master-order.ts';
import { OwnPlans } from '../../health/facts/own-plans.ts';
import { firstProofMs, type ReportedProofs, withProofs } from '../../health/facts/proof-board.ts';
import { quorumText, silentMsMax } from '../../health/facts/quorum.ts';
import { forwardingStandbys } from '../../health/facts/traffic.ts';
import { faultProblem } from '../../health/facts/vrrp-fault.ts';
import { emptyMemory, healthOf, judge } from '../../health/judge/judge.ts';
import { mergedStatus, type PathStatus } from '../../health/path-checks/findings.ts';
import { problem } from '../../health/registry/problems.ts';
import { decodeReport, encodeReport, lossyModesOf, type Report } from '../../health/report.ts';
import type { MoveBlockers } from '../../moves/runner/move-blockers.ts';
import type { Health, Problem } from '../../views/health.ts';
import type {
  BareStatus,
  GroupStatus,
  LastMove,
  MemberStatus,
  NodeStatus,
} from '../../views/status.ts';
import type { AdministeredNode, KernelSide } from '../member/administered-node.ts';

/** What the health depends on outside the replicator. */
export interface HealthSources {
  readonly comparison?: Comparison;
  readonly moveBlockers?: Pick<MoveBlockers, 'isFailingBack'>;
  /** The previous run of the daemon was killed or has failed, so this start is not planned. */
  readonly followsCrash?: boolean;
  sharedState?(): Pick<NodeStatus, 'settings' | 'sets' | 'unconfirmedRules' | 'joinFailure'>;
  contactOf(member: string): PeerContact | null;
  linksOf?(member: string): readonly LinkStatus[];
  /** The interfaces that keepalived tracks, and that are down. */
  downInterfaces?(): readonly string[];
  /** How often the rules that hold packets were installed again, as after a reload of the ruleset. */
  ruleRepairs?(): number;
  /** Those of this machine: keepalived, files and rules. */
  problems(): readonly Problem[];
}

const noSources: HealthSources = { contactOf: () => null, problems: () => [] };

interface Received extends ReportedProofs {
  readonly report: Report;
  readonly lag: number;
  /** Since then its reports have had no gap, and its kernel was not late. */
  readonly responsiveSinceMs: number;
}

/** What this node knows at one moment, before it is judged. */
interface Reading {
  readonly status: BareStatus;
  readonly evidence: Evidence;
  readonly own: Report;
  readonly masters: MasterTimes;
}

/** Builds the status from the node's parts and the reports of the other members. */
export class StatusBoard {
  readonly plans: OwnPlans;
  readonly maintenance: MaintenanceWindows = new MaintenanceWindows();
  readonly #mode: VrrpMode | null;
  readonly #node: AdministeredNode;
  readonly #sources: HealthSources;
  /** The newest report of each member. */
  readonly #received = new Map<string, Received>();
  /** The last report of each member that has become unreachable. */
  readonly #parting = new Map<string, Received>();
  /** The problems of unreachable members that still count. */
  #lasting: readonly Problem[] = [];
  /** This node's report, as of the last check. */
  #own: Report | null = null;
  readonly #harm = new HarmWatch();
  #harmProblems: readonly Problem[] = [];
  #masters: MasterTimes = new Map();
  readonly #startedAtMs: number;
  lastMove: LastMove | null = null;
  #memory = emptyMemory;
  /** null without a `HealthWatch`. */
  #checkedAtMs: number | null = null;

  constructor(mode: VrrpMode | null, node: AdministeredNode, sources: HealthSources = noSources) {
    this.#mode = mode;
    this.#node = node;
    this.#sources = sources;
    this.#startedAtMs = node.dependencies.clock.nowMs();
    this.plans = new OwnPlans(this.#startedAtMs, sources.followsCrash);
  }

  /** The problems whose alarm is raised and not resolved, as of the last check. */
  get alarms(): Problem[] {
    return this.#memory.tracks.flatMap(({ alarm }) => alarm ?? []);
  }

  /** Whether that member has gone on without this one, by a forced removal or a recovery. */
  isRemovedBy(member: string): boolean {
    return this.#sources.contactOf(member)?.failure?.reason === 'cluster-generation';
  }

  /** Whether that member is connected to another machine with this node's id. */
  isCloneFor(member: string): boolean {
    return this.#sources.contactOf(member)?.failure?.reason === 'clone';
  }

  /** The report of this node or of a reachable member, as of the last check. */
  reportOf(member: string): Report | null {
    return member === this.#node.options.node
      ? this.#own
      : (this.#received.get(member)?.report ?? null);
  }

  /** The newest report of another member, also if it has become unreachable since. */
  lastReportOf(member: string): Pick<Received, 'report' | 'atMs'> | null {
    return this.#received.get(member) ?? this.#parting.get(member) ?? null;
  }

  /** Whether that member's machine answers, but not its daemon. */
  isPortClosed(member: string): boolean {
    return this.#sources.contactOf(member)?.failure?.code === 'ECONNREFUSED';
  }

  /** For how long another member's reports have arrived without a gap, and have shown a working kernel. */
  responsiveForMs(member: string): number {
    const received = this.#received.get(member);
    const nowMs = this.#node.dependencies.clock.nowMs();
    return received && nowMs - received.atMs < silentMsMax ? nowMs - received.responsiveSinceMs : 0;
  }

  /** This node's report, for the transport. */
  note(): Uint8Array | undefined {
    const { kernelIndex, parts } = this.#node;
    if (this.#own === null) return undefined;
    const report = { ...this.#own, pathFault: this.#pathFault() };
    return encodeReport(report, kernelIndex, parts.firewall?.proof.prover.results, this.alarms);
  }

  /** The lag is taken now, because the commit index moves on while the report ages. */
  onNote(member: string, note: Uint8Array): void {
    const decoded = decodeReport(member, note);
    if (decoded === null) return;
    const { commitIndex } = this.#node.parts.consensus.status();
    const atMs = this.#node.dependencies.clock.nowMs();
    this.maintenance.set(member, 1_000 * (decoded.report.maintenanceSeconds ?? 0), atMs);
    this.#received.set(member, {
      report: decoded.report,
      proofs: decoded.proofs,
      atMs,
      responsiveSinceMs: decoded.report.isKernelLate ? atMs : atMs - this.responsiveForMs(member),
      lag: behindOf(decoded.index, commitIndex),
    });
  }

  /** Changes nothing. The facts are fresh, so a risk shows at once. Alarms and deadlines keep the time of the last check. */
  status(): NodeStatus {
    const reading = this.#read();
    const { status, evidence } = reading;
    const health =
      this.#checkedAtMs === null
        ? healthOf(status, evidence)
        : judge(this.#memory, factsOf(status, evidence), this.#checkedAtMs).health;
    return {
      ...this.#withHealth(reading, health),
      ...(this.lastMove && { lastMove: this.lastMove }),
    };
  }

  /** Reads the status, and advances every memory that it depends on. */
  check(): NodeStatus {
    const { options, dependencies } = this.#node;
    const nowMs = dependencies.clock.nowMs();
    this.#harm.observeRepairs(this.#sources.ruleRepairs?.() ?? 0, nowMs);
    this.#harmProblems = this.#harm.problems(options.node, dependencies.counters, nowMs);
    const reading = this.#read();
    const { memory, health } = judge(
      this.#memory,
      factsOf(reading.status, reading.evidence),
      nowMs,
    );
    const status = this.#withHealth(reading, health);
    this.#memory = memory;
    this.#checkedAtMs = nowMs;
    this.#own = reading.own;
    this.#masters = reading.masters;
    this.#lasting = reading.evidence.lasting ?? [];
    this.#forgetUnreachable(status.members);
    this.#harm.observe(status, nowMs);
    this.plans.observe(status, nowMs);
    this.#sources.comparison?.onStatus(status, (id) => this.reportOf(id)?.profile);
    return status;
  }

  #read(): Reading {
    const { options, appliedIndex, dependencies, parts } = this.#node;
    const { state, table } = dependencies;
    const consensus = parts.consensus.status();
    const { role, leader, term, commitIndex, quorum } = consensus;
    const first = state.group(options.groups[0]!.name);
    const side = this.#node.kernelSide(this.#mode);
    const { locals, packets, notReady, hasStaleRival, ...kernelSide } = side;
    const own = this.#ownReport(side, consensus);
    const peers = consensus.members.map((member) => this.#memberStatus(member, consensus, own));
    const members = peers.map(({ member }) => member);
    const reports = new Map([[options.node, own]]);
    for (const { id, reachable } of members) {
      const report = this.#received.get(id)?.report;
      if (reachable && report) reports.set(id, report);
    }
    const nowMs = dependencies.clock.nowMs();
    const masters = masterTimes(this.#masters, members, nowMs);
    const proofs = new Map<string, ReportedProofs>(this.#received);
    proofs.set(options.node, { atMs: nowMs, proofs: parts.firewall?.proof.prover.results ?? {} });
    const status = {
      ...{ cluster: options.cluster, node: options.node, version: options.version },
      ...{ role, leader, term, commitIndex, appliedIndex, quorum },
      flows: table.size,
      expectations: state.expectations.size,
      flowsMax: state.flowsMax,
      active: first.released ? null : first.node,
      epoch: first.epoch,
      featureLevel: state.featureLevel,
      coverage: this.#node.coverage.current(consensus),
      groups: this.#groups(locals),
      members: withProofs(
        withoutReplaced(masters, members, nowMs),
        proofs,
        nowMs,
        (id) => reports.get(id)?.isStarting === true,
      ),
      verifying: parts.verification.progress,
      ...this.#sources.sharedState?.(),
      ...kernelSide,
    };
    const evidence = {
      reports,
      connections: peers.flatMap(({ connection }) => connection?.problem ?? []),
      lasting: members.filter((it) => !it.reachable).flatMap(({ id }) => this.#lastingOf(id)),
      differences: this.#sources.comparison?.problems,
      lastPlans: members
        .filter((it) => !it.reachable)
        .flatMap(({ id }) =>
          (this.reportOf(id)?.plans ?? []).map((kind) => ({ kind, member: id })),
        ),
      maintenance: this.maintenance.plans(members, nowMs),
      isMoving: status.groups.some(({ name, epoch }) => parts.promotionTimes.isMoving(name, epoch)),
    };
    return { status, evidence, own, masters };
  }

  #withHealth({ status, own }: Reading, health: Health): NodeStatus {
    const { members, quorum, ready, witness } = status;
    const coverage = health.replicatedFlowsSafe
      ? status.coverage
      : this.#node.coverage.current(this.#node.parts.consensus.status(), true);
    const lacksStandby =
      coverage &&
      (health.standbys.length === 0 || health.problems.some(({ code }) => code === 'no-standby'));
    const waitsForQuorum = !quorum && !ready && !witness && !this.#node.isDisqualified;
    return {
      ...status,
      health,
      routed: forwardingStandbys(status).length > 0 || Boolean(status.steering ?? own.asymmetric),
      coverage: lacksStandby ? { ...coverage, share: 0, hasStandby: false } : coverage,
      ...(waitsForQuorum ? { notReadyReason: quorumText(members) } : {}),
    };
  }

  #ownReport(side: KernelSide, { members }: ConsensusStatus): Report {
    const { locals, packets, notReadyReason, kernel, routing } = side;
    const { node, replication, version } = this.#node.options;
    const states = [...locals].flatMap(([name, { vrrp }]) => (vrrp ? { name, ...vrrp } : []));
    const nowMs = this.#node.dependencies.clock.nowMs();
    const problems = [...this.#sources.problems(), ...this.#harmProblems];
    problems.push(...(packets?.problems ?? []), ...routingProblems(node, routing));
    for (const { id } of this.#node.dependencies.state.members())
      problems.push(...linkProblems(node, id, this.#sources.linksOf?.(id) ?? []));
    // In mode strict the track file itself puts a standby into FAULT.
    const isFaulty = states.some(
      ({ state, mode, trackFileValue }) =>
        state === 'FAULT' && (!policyOf(mode).needsLease || trackFileValue > 0),
    );
    if (isFaulty && !problems.some(({ code }) => code === 'keepalived-stopped')) {
      problems.push(faultProblem(node, this.#sources.downInterfaces?.() ?? []));
    }
    if (kernel.tableDifference !== null) {
      const text = `The table of ${node} differs from that of ${kernel.tableDifference.node}.`;
      problems.push(problem('tables-differ', node, text));
    }
    const isMember = members.some(({ id }) => id === node);
    const isFailingBack = this.#sources.moveBlockers?.isFailingBack;
    const maintenanceSeconds = Math.ceil(this.maintenance.remainingMs(node, nowMs) / 1_000);
    return {
      version,
      profile: this.#sources.comparison?.digest,
      ...(nowMs - this.#startedAtMs < firstProofMs && { isStarting: true }),
      notReadyReason,
      notReady: side.notReady,
      ...(side.hasStaleRival && { hasStaleRival: true }),
      ...(!side.witness && !policyOf(this.#mode).electsWithoutQuorum && { movesByQuorum: true }),
      plans: [
        ...this.plans.current(isMember, nowMs),
        ...(isFailingBack ? ['transfer' as const] : []),
      ],
      ...(maintenanceSeconds > 0 && { maintenanceSeconds }),
      ...(this.#node.parts.firewall?.proof.answers.isKernelLate && { isKernelLate: true }),
      vrrp: Object.fromEntries(states.map(({ name, state }) => [name, state])),
      fenced: states.filter(({ splitVip }) => splitVip).map(({ name }) => name),
      lossyModes: lossyModesOf(replication),
      priorities: Object.fromEntries(
        states.flatMap((it) => (it.priority ? [[it.name, it.priority]] : [])),
      ),
      ...(packets && { traffic: packets.traffic, asymmetric: packets.asymmetric }),
      hasVips: packets?.hasVips,
      trial: side.trial,
      problems,
    };
  }

  /** A member that returns may run another release, which sends no report. */
  #forgetUnreachable(members: readonly MemberStatus[]): void {
    for (const [id, received] of this.#received) {
      if (members.some((it) => it.id === id && it.reachable)) continue;
      this.#received.delete(id);
      this.#parting.set(id, received);
    }
  }

  /** A report has room for one. */
  #pathFault(): Report['pathFault'] {
    const nowMs = this.#node.dependencies.clock.nowMs();
    const groups = this.#node.parts.firewall?.groups ?? [];
    const faults = groups.map(({ pathChecks }) => pathChecks?.masterFault.current(nowMs));
    const fault = faults.find(Boolean);
    if (!fault) return undefined;
    const affected = groups.filter((_, at) => faults[at]?.message === fault.message);
    return { ...fault, groups: affected.map(({ name }) => name) };
  }

  /** The keepalived of an unreachable member may still run, and take the VIPs without the flows. */
  #lastingOf(id: string): Problem[] {
    const problems = this.#received.get(id)?.report.problems ?? this.#lasting;
    return problems.filter(({ code, member }) => member === id && code === 'track-file-unused');
  }

  /** The configured groups in their order, and after them those that only the log knows. */
  #groups(locals: KernelSide['locals']): readonly GroupStatus[] {
    const { options, dependencies } = this.#node;
    const { state } = dependencies;
    const names = new Set([...options.groups, ...state.groups()].map(({ name }) => name));
    return [...names].map((name) => {
      const { node, released, epoch, nextSequence } = state.group(name);
      const active = released ? null : node;
      return { name, active, epoch, released, nextSequence, local: locals.get(name) ?? null };
    });
  }

  #pathsOf(member: string): PathStatus | undefined {
    const groups = this.#node.parts.firewall?.groups ?? [];
    return mergedStatus(groups.flatMap(({ pathChecks }) => pathChecks?.statusOf(member) ?? []));
  }

  #memberStatus(
    { connected, ...member }: ConsensusMember,
    { commitIndex, quorum }: ConsensusStatus,
    own: Report,
  ): { readonly member: MemberStatus; readonly connection: ConnectionProblem | null } {
    const { options, dependencies, parts, kernelIndex } = this.#node;
    const { id, matchIndex } = member;
    const isSelf = id === options.node;
    const known = dependencies.state.member(id);
    // Until a member has answered a new leader, the connection is all that is known.
    const reachable = member.reachable && (matchIndex !== null || connected);
    const paths = reachable ? this.#pathsOf(id) : undefined;
    const contact = isSelf ? null : this.#sources.contactOf(id);
    const links = this.#sources.linksOf?.(id) ?? [];
    const connection = connectionProblem({ ...member, reachable }, contact);
    const report = isSelf ? own : reachable ? this.reportOf(id) : null;
    const progress =
      matchIndex === null
        ? parts.joinProgress.of(id)
        : { matchIndex, behind: behindOf(matchIndex, commitIndex) };
    // The log is behind a member's own report, and without a quorum it stays so.
    const reportsReady = report === null ? quorum : report.notReadyReason === null;
    const ready = reportsReady && (isSelf || (reachable && known?.ready === true));
    const isActive =
      quorum && dependencies.state.groups().some((it) => !it.released && it.node === id);
    const lag = isSelf ? behindOf(kernelIndex, commitIndex) : this.#received.get(id)?.lag;
    const witness = isWitness(known);
    const part = witness ? 'witness' : isActive ? 'active' : ready ? 'standby' : 'not-ready';
    const status = {
      ...member,
      ...{ reachable, ready, witness },
      matchIndex: progress?.matchIndex ?? null,
      behind: progress?.behind ?? null,
      level: reachable && known?.synced === true,
      addresses: known?.addresses ?? [],
      featureLevel: known?.featureLevel ?? 0,
      version: reachable ? (report?.version ?? null) : null,
      state: reachable ? part : 'unknown',
      vrrp: report?.vrrp ?? {},
      vrrpPriorities: report?.priorities ?? {},
      lag: reachable ? (lag ?? progress?.behind ?? null) : null,
      lastContactMs: isSelf ? 0 : (contact?.silentMs ?? null),
      connectionError: connection?.error ?? null,
      traffic: report?.traffic ?? null,
      proof: null,
      ...(report?.trial && { trial: true }),
      ...(links.length > 0 && { links }),
      ...(paths && { paths }),
    } as const;
    return { member: status, connection };
  }
}

function routingProblems(node: string, routing: KernelSide['routing']): Problem[] {
  if (routing?.error) {
    const text = `${node} cannot signal to its routing daemon: ${routing.error}`;
    return [problem('route-signal-failed', node, text)];
  }
  if (!routing?.missingRouters.length) return [];
  const text = `${node} has no route to ${routing.missingRouters.join(', ')}, so it attracts no traffic.`;
  return [problem('router-unreachable', node, text)];
}
