import type { LinkStatus, PeerContact } from 'raft-ts';
import { behindOf } from '../../cluster/join-progress.ts';
import { isWitness } from '../../log/cluster-state.ts';
import type { VrrpMode } from '../../options.ts';
import type { ConsensusMember, ConsensusStatus } from '../../ports.ts';
import { policyOf } from '../../role/modes/policies.ts';
import { until } from '../../tasks.ts';
import { forwardingStandbys, healthOf, quorumText } from '../health/facts/cluster-facts.ts';
import { type ConnectionProblem, connectionProblem } from '../health/facts/connection-problem.ts';
import { HarmWatch } from '../health/facts/harm-watch.ts';
import { linkProblems } from '../health/facts/link-problems.ts';
import { MasterOrder } from '../health/facts/master-order.ts';
import { firstProofMs, ProofBoard } from '../health/facts/proof-board.ts';
import { problem } from '../health/registry/problems.ts';
import {
  decodeReport,
  encodeReport,
  lossyModesOf,
  type Report,
  versionOf,
} from '../health/report.ts';
import { SplitBrainMemory } from '../health/split-brain-memory.ts';
import type { Health, Problem } from '../views/health.ts';
import type { GroupStatus, MemberStatus, NodeStatus } from '../views/status.ts';
import type { AdministeredNode, KernelSide } from './administered-node.ts';

/** The comparison of the members' rules and settings. */
export interface Comparison {
  /** Of this member's rules and settings, for its report. */
  readonly digest: string | undefined;
  readonly problems: readonly Problem[];
  /** Gets each status, and the digests in the reports of the reachable members. */
  onStatus(status: NodeStatus, digestOf: (member: string) => string | undefined): void;
  /** Resolves when `problems` reflects what the members offer now. */
  compareNow(): Promise<void>;
}

/** What the health depends on outside the replicator. */
export interface HealthSources {
  readonly comparison?: Comparison;
  sharedState?(): Pick<NodeStatus, 'settings' | 'sets'>;
  contactOf(member: string): PeerContact | null;
  linksOf?(member: string): readonly LinkStatus[];
  /** How often the rules that hold packets were installed again, as after a reload of the ruleset. */
  ruleRepairs?(): number;
  /** Those of this machine: keepalived, files and rules. */
  problems(): readonly Problem[];
}

const noSources: HealthSources = { contactOf: () => null, problems: () => [] };

/** Counted from the last status with a quorum, which is at most half a second old when an election starts. */
const electionWaitMs = 1_400;

interface Received {
  readonly report: Report;
  readonly lag: number;
  readonly atMs: number;
}

/** Builds the status from the node's parts and the reports of the other members. */
export class StatusBoard {
  readonly #mode: VrrpMode | null;
  readonly #node: AdministeredNode;
  readonly #sources: HealthSources;
  readonly #proofs = new ProofBoard();
  /** The newest report of each member. */
  readonly #received = new Map<string, Received>();
  /** The problems of unreachable members that still count. */
  #lasting: readonly Problem[] = [];
  /** This node's report, as of the last status. */
  #own: Report | null = null;
  readonly #harm = new HarmWatch();
  readonly #masters = new MasterOrder();
  readonly #splits = new SplitBrainMemory();
  readonly #startedAtMs: number;
  #quorumSeenAtMs = Number.NEGATIVE_INFINITY;

  constructor(mode: VrrpMode | null, node: AdministeredNode, sources: HealthSources = noSources) {
    this.#mode = mode;
    this.#node = node;
    this.#sources = sources;
    this.#startedAtMs = node.dependencies.clock.nowMs();
  }

  /** Whether that member has gone on without this one, by a forced removal or a recovery. */
  isRemovedBy(member: string): boolean {
    return this.#sources.contactOf(member)?.failure?.reason === 'cluster-generation';
  }

  /** The report of this node or of a reachable member, as of the last status. */
  reportOf(member: string): Report | null {
    return member === this.#node.options.node
      ? this.#own
      : (this.#received.get(member)?.report ?? null);
  }

  /** Of another member's report; null if there is none. */
  reportAgeMs(member: string): number | null {
    const received = this.#received.get(member);
    return received ? this.#node.dependencies.clock.nowMs() - received.atMs : null;
  }

  /** This node's report, for the transport. */
  note(): Uint8Array | undefined {
    const { kernelIndex, parts } = this.#node;
    if (this.#own === null) return undefined;
    return encodeReport(this.#own, kernelIndex, parts.firewall?.proof.prover.results);
  }

  /** The lag is taken now, because the commit index moves on while the report ages. */
  onNote(member: string, note: Uint8Array): void {
    const decoded = decodeReport(member, note);
    if (decoded === null) return;
    const { commitIndex } = this.#node.parts.consensus.status();
    const atMs = this.#node.dependencies.clock.nowMs();
    this.#proofs.note(member, decoded.proofs, atMs);
    this.#received.set(member, {
      report: decoded.report,
      atMs,
      lag: behindOf(decoded.index, commitIndex),
    });
  }

  /** Resolves when there is a quorum, or when it has been missing for longer than an election takes. */
  async waitForElection(): Promise<void> {
    const { clock } = this.#node.dependencies;
    const timeoutMs = this.#quorumSeenAtMs + electionWaitMs - clock.nowMs();
    await until(clock, () => this.#node.parts.consensus.status().quorum, { timeoutMs });
  }

  status(): NodeStatus {
    const { options, appliedIndex, dependencies, parts } = this.#node;
    const { state, table } = dependencies;
    const consensus = parts.consensus.status();
    const { role, leader, term, commitIndex, quorum } = consensus;
    const first = state.group(options.groups[0]!.name);
    const { locals, packets, ...kernelSide } = this.#node.kernelSide(this.#mode);
    this.#own = this.#ownReport({ locals, packets, ...kernelSide });
    const peers = consensus.members.map((member) => this.#memberStatus(member, consensus));
    this.#forgetUnreachable(peers.map(({ member }) => member));
    const nowMs = dependencies.clock.nowMs();
    if (quorum) this.#quorumSeenAtMs = nowMs;
    this.#proofs.note(options.node, parts.firewall?.proof.prover.results ?? {}, nowMs);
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
      members: this.#proofs.withProofs(
        this.#masters.withoutReplaced(
          peers.map(({ member }) => member),
          nowMs,
        ),
        nowMs,
        (id) => this.reportOf(id)?.isStarting === true,
      ),
      verifying: parts.verification.progress,
      ...this.#sources.sharedState?.(),
      ...kernelSide,
    };
    const connections = peers.flatMap(({ connection }) => connection?.problem ?? []);
    this.#harm.observe(status, nowMs);
    const result = this.#withHealth(status, connections);
    this.#sources.comparison?.onStatus(result, (id) => this.reportOf(id)?.profile);
    return result;
  }

  #withHealth(status: NodeStatus, connections: readonly Problem[]): NodeStatus {
    const { members, coverage, quorum, ready, witness } = status;
    const ids = members.map(({ id }) => id);
    const reports = new Map(
      [status.node, ...ids].flatMap((id) => {
        const report = this.reportOf(id);
        return report === null ? [] : [[id, report] as const];
      }),
    );
    const differences = this.#sources.comparison?.problems;
    const healthWith = (lasting: readonly Problem[]): Health =>
      healthOf(status, { reports, connections, lasting, differences });
    const seen = healthWith(this.#lasting);
    const splits = this.#splits.missingIn(seen.problems, this.#node.dependencies.clock.nowMs());
    const health = splits.length === 0 ? seen : healthWith([...splits, ...this.#lasting]);
    const lacksStandby = coverage && health.problems.some(({ code }) => code === 'no-standby');
    const waitsForQuorum = !quorum && !ready && !witness && !this.#node.isBarred;
    return {
      ...status,
      health,
      routed:
        forwardingStandbys(status).length > 0 || Boolean(status.steering ?? this.#own?.asymmetric),
      ...(lacksStandby ? { coverage: { ...coverage, share: 0, hasStandby: false } } : {}),
      ...(waitsForQuorum ? { notReadyReason: quorumText(members) } : {}),
    };
  }

  #ownReport(side: KernelSide): Report {
    const { locals, packets, notReadyReason, kernel, routing } = side;
    const { node, replication, version } = this.#node.options;
    const states = [...locals].flatMap(([name, { vrrp }]) => (vrrp ? { name, ...vrrp } : []));
    const { counters, clock } = this.#node.dependencies;
    this.#harm.observeRepairs(this.#sources.ruleRepairs?.() ?? 0, clock.nowMs());
    const harm = this.#harm.problems(node, counters, clock.nowMs());
    const problems = [...this.#sources.problems(), ...harm];
    problems.push(...(packets?.problems ?? []), ...routingProblems(node, routing));
    for (const { id } of this.#node.dependencies.state.members())
      problems.push(...linkProblems(node, id, this.#sources.linksOf?.(id) ?? []));
    // In mode strict the track file itself puts a standby into FAULT.
    const isFaulty = states.some(
      ({ state, mode, trackFileValue }) =>
        state === 'FAULT' && (!policyOf(mode).needsLease || trackFileValue > 0),
    );
    if (isFaulty && !problems.some(({ code }) => code === 'keepalived-stopped')) {
      problems.push(problem('vrrp-fault', node, `VRRP is in state FAULT on ${node}.`));
    }
    if (kernel.tableDifference !== null) {
      const text = `The table of ${node} differs from that of ${kernel.tableDifference.node}.`;
      problems.push(problem('tables-differ', node, text));
    }
    return {
      version,
      profile: this.#sources.comparison?.digest,
      ...(clock.nowMs() - this.#startedAtMs < firstProofMs && { isStarting: true }),
      notReadyReason,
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
    const lasting = [...this.#lasting];
    for (const [id, { report }] of this.#received) {
      if (members.some((it) => it.id === id && it.reachable)) continue;
      this.#received.delete(id);
      if (lasting.some(({ member }) => member === id)) continue;
      // Its keepalived may still run, and take the VIPs without the flows.
      lasting.push(...report.problems.filter(({ code }) => code === 'track-file-unused'));
    }
    this.#lasting = lasting.filter(({ member }) =>
      members.some((it) => it.id === member && !it.reachable),
    );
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

  #memberStatus(
    { connected, ...member }: ConsensusMember,
    { commitIndex, quorum }: ConsensusStatus,
  ): { readonly member: MemberStatus; readonly connection: ConnectionProblem | null } {
    const { options, dependencies, parts, kernelIndex } = this.#node;
    const { id, matchIndex } = member;
    const isSelf = id === options.node;
    const known = dependencies.state.member(id);
    // Until a member has answered a new leader, the connection is all that is known.
    const reachable = member.reachable && (matchIndex !== null || connected);
    const contact = isSelf ? null : this.#sources.contactOf(id);
    const links = this.#sources.linksOf?.(id) ?? [];
    const connection = connectionProblem({ ...member, reachable }, contact);
    const report = reachable ? this.reportOf(id) : null;
    const progress =
      matchIndex === null
        ? parts.joinProgress.of(id)
        : { matchIndex, behind: behindOf(matchIndex, commitIndex) };
    // Without a quorum a member cannot commit that it is no longer ready.
    const ready = reachable && known?.ready === true && (quorum || report?.notReadyReason === null);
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
      level: reachable && known?.level === true,
      addresses: known?.addresses ?? [],
      featureLevel: known?.featureLevel ?? 0,
      version: reachable ? versionOf(report, known?.featureLevel) : null,
      state: reachable ? part : 'unknown',
      vrrp: report?.vrrp ?? {},
      vrrpPriorities: report?.priorities ?? {},
      lag: reachable ? (lag ?? progress?.behind ?? null) : null,
      lastContactMs: isSelf ? 0 : (contact?.silentMs ?? null),
      connectionError: connection?.error ?? null,
      traffic: report?.traffic ?? null,
      ...(report?.trial && { trial: true }),
      ...(links.length > 0 && { links }),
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
