import { RaftError } from 'raft-ts';
import { behindOf } from '../cluster/join-progress.ts';
import { RefusalError } from '../errors.ts';
import { isWitness } from '../log/cluster-state.ts';
import { CommandKind } from '../log/command.ts';
import { proposeRequest } from '../log/propose-request.ts';
import type { Backup, BackupInfo, ConsensusMember, MemberChange } from '../ports.ts';
import { pause } from '../until.ts';
import type {
  ActivationView,
  AdminPort,
  DrillReport,
  DrillRequest,
  ExpectationView,
  FlowEvent,
  FlowPage,
  FlowQuery,
  FlowView,
  NodeEvent,
  SurveyReport,
  VerifyReport,
} from '../views/admin-port.ts';
import type { Explanation } from '../views/coverage.ts';
import { viewExpectation } from '../views/expectation-view.ts';
import type { GroupStatus, MemberStatus, NodeStatus } from '../views/status.ts';
import type { AdministeredNode, KernelSide } from './administered-node.ts';
import { Drill, type FlowProbe, noProbe } from './drill.ts';
import { Explainer } from './explainer.ts';
import { FlowListing } from './flow-listing.ts';
import { MemberChanges } from './member-changes.ts';
import { Owners } from './owners.ts';
import { requireQuorum } from './quorum.ts';
import { Switchover, type SwitchoverOptions } from './switchover.ts';

export type AdminOptions = SwitchoverOptions;

/** Between two questions for what is committed. */
const readRetryMs = 50;

/** What people may ask of a running node and have it do. */
export class Admin implements AdminPort {
  readonly #options: AdminOptions;
  readonly #node: AdministeredNode;
  readonly #listing: FlowListing;
  readonly #switchover: Switchover;
  readonly #drill: Drill;
  readonly #explainer: Explainer;
  readonly #memberChanges: MemberChanges;

  constructor(
    options: AdminOptions,
    node: AdministeredNode,
    probe: FlowProbe = noProbe,
    nextTurn?: () => Promise<void>,
  ) {
    this.#options = options;
    this.#node = node;
    this.#explainer = new Explainer(node);
    this.#listing = new FlowListing(node, nextTurn);
    this.#switchover = new Switchover(options, node);
    this.#memberChanges = new MemberChanges(options, node);
    this.#drill = new Drill(node.options, {
      clock: node.dependencies.clock,
      probe,
      status: () => this.status(),
      // It measures the move, so that it waits itself for a target that is not ready.
      transfer: (target, group) => throughLog(this.#switchover.run(target, group, 0)),
    });
  }

  status(): NodeStatus {
    const { options, appliedIndex, dependencies, parts } = this.#node;
    const consensus = parts.consensus.status();
    const { role, leader, term, commitIndex, quorum, members } = consensus;
    const group = dependencies.state.group(options.groups[0]!.name);
    const { locals, ...kernelSide } = this.#node.kernelSide(this.#options.vrrpMode);
    return {
      cluster: options.cluster,
      node: options.node,
      version: options.version,
      role,
      leader,
      term,
      commitIndex,
      appliedIndex,
      flows: dependencies.table.size,
      expectations: dependencies.state.expectations.size,
      flowsMax: dependencies.state.flowsMax,
      active: group.released ? null : group.node,
      epoch: group.epoch,
      quorum,
      featureLevel: dependencies.state.featureLevel,
      coverage: this.#node.coverage.current(consensus),
      groups: this.#groups(locals),
      members: members.map((member) => this.#memberStatus(member, commitIndex)),
      verifying: parts.verification.progress,
      ...kernelSide,
    };
  }

  flows(query: FlowQuery, pageSize: number): AsyncIterable<readonly FlowView[]> {
    return this.#listing.pages(query, pageSize);
  }

  flowPage(query: FlowQuery, from: number, limit: number, signal?: AbortSignal): Promise<FlowPage> {
    return this.#listing.page(query, from, limit, signal);
  }

  deleteFlows(query: FlowQuery): Promise<number> {
    return this.#listing.forEach(query, (flows) => this.#node.deleteFlows(flows));
  }

  markFlows(query: FlowQuery, mark: number): Promise<number> {
    return this.#listing.forEach(query, (flows) => this.#node.markFlows(flows, mark));
  }

  async limitFlows(flowsMax: number): Promise<void> {
    await requireQuorum(this.#node, 'the members cannot agree on a limit without a quorum');
    const log = { ...this.#node.dependencies, ...this.#node.parts };
    await proposeRequest({ kind: CommandKind.limit, flowsMax }, log).catch((cause: Error) => {
      const message = `the limit may be set or not (${cause.message}); the status tells`;
      throw new RefusalError('no-quorum', message);
    });
  }

  async barrier(): Promise<void> {
    const { clock } = this.#node.dependencies;
    const deadlineMs = clock.nowMs() + this.#options.transferTimeoutMs;
    const index = await this.#readIndex(deadlineMs);
    const behind = unknowable('the table does not catch up');
    while (this.#node.appliedIndex < index) {
      if (clock.nowMs() > deadlineMs) throw new RefusalError('no-quorum', behind);
      await pause(clock, 1);
    }
  }

  expectations(): readonly ExpectationView[] {
    const { expectations } = this.#node.dependencies.state;
    const owners = new Owners(this.#node);
    return [...expectations.values()].map((it) => viewExpectation(it, owners.ofKey(it.master)));
  }

  activations(): readonly ActivationView[] {
    const { decided } = this.#node.dependencies.state.activations;
    return decided.map(({ refusedReason, ...activation }) => {
      return { ...activation, accepted: refusedReason === null, refusedReason };
    });
  }

  transfer(target: string, group: string | null = null): Promise<void> {
    const { transferTimeoutMs } = this.#options;
    return throughLog(this.#switchover.run(target, group, transferTimeoutMs));
  }

  drill(request: DrillRequest): Promise<DrillReport> {
    return this.#drill.run(request);
  }

  drain(): Promise<void> {
    return this.#node.drain();
  }

  async undrain(): Promise<void> {
    this.#node.undrain();
  }

  async takeSnapshot(): Promise<BackupInfo> {
    return await this.#node.parts.consensus.takeSnapshot().catch((cause) => {
      throw new RefusalError('not-ready', `there is no snapshot: ${(cause as Error).message}`);
    });
  }

  openBackup(): Backup | null {
    return this.#node.parts.consensus.openBackup();
  }

  async verify(repair: boolean): Promise<VerifyReport> {
    await requireQuorum(this.#node, 'the members cannot be asked without a quorum');
    const { verification, consensus } = this.#node.parts;
    const report = await throughLog(verification.run(repair));
    return { ...report, coverage: this.#node.coverage.current(consensus.status()) };
  }

  explain(query: FlowQuery): Promise<Explanation> {
    return throughLog(this.#explainer.run(query));
  }

  async survey(): Promise<SurveyReport> {
    await requireQuorum(this.#node, 'the members cannot be asked without a quorum');
    return throughLog(this.#node.parts.survey.run());
  }

  reconcile(reason: string): Promise<void> {
    return this.#node.reconcileNow(reason);
  }

  changeMembers(change: MemberChange): Promise<void> {
    return this.#memberChanges.run(change);
  }

  onEvent(listener: (event: NodeEvent) => void): () => void {
    return this.#node.events.onEvent(listener);
  }

  watchFlows(query: FlowQuery, listener: (events: readonly FlowEvent[]) => void): () => void {
    return this.#node.flowFeed.watch(query, listener);
  }

  recentEvents(): readonly NodeEvent[] {
    return this.#node.events.recent();
  }

  /** That a leader is gone shows only after a while: what it did not answer, the next one is asked. */
  async #readIndex(deadlineMs: number): Promise<number> {
    const { clock } = this.#node.dependencies;
    const alone = unknowable('this node is not in contact with a quorum');
    for (;;) {
      await requireQuorum(this.#node, alone);
      try {
        return await this.#node.parts.consensus.readIndex();
      } catch (cause) {
        const refusal = unknowable((cause as Error).message);
        if (clock.nowMs() > deadlineMs) throw new RefusalError('no-quorum', refusal);
      }
      await pause(clock, readRetryMs);
    }
  }

  /** The configured groups in their order, and after them what the log knows of others. */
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

  #memberStatus({ connected, ...member }: ConsensusMember, commitIndex: number): MemberStatus {
    const { dependencies, parts } = this.#node;
    const known = dependencies.state.member(member.id);
    const { matchIndex, reachable } = member;
    const progress =
      matchIndex === null
        ? parts.joinProgress.of(member.id)
        : { matchIndex, behind: behindOf(matchIndex, commitIndex) };
    return {
      ...member,
      matchIndex: progress?.matchIndex ?? null,
      behind: progress?.behind ?? null,
      // Until a member has answered a new leader, the connection is all that is known.
      reachable: reachable && (matchIndex !== null || connected),
      level: known?.level ?? false,
      ready: known?.ready ?? false,
      witness: isWitness(known),
      addresses: known?.addresses ?? [],
      featureLevel: known?.featureLevel ?? 0,
    };
  }
}

function unknowable(cause: string): string {
  return `what is committed cannot be known (${cause}); local reads work`;
}

/** The log may lose its quorum at any time: whoever has asked for something hears that, and that it may have been done. */
function throughLog<T>(asked: Promise<T>): Promise<T> {
  return asked.catch((cause) => {
    if (!(cause instanceof RaftError)) throw cause;
    const message = `the log did not take it in time (${cause.message}); it may be done or not`;
    throw new RefusalError('no-quorum', message);
  });
}
