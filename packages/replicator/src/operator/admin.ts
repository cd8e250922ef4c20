import { RefusalError } from '../base/errors.ts';
import type { Backup, BackupInfo, MemberChange } from '../base/ports.ts';
import { pause } from '../base/tasks.ts';
import { proposeRequest } from '../cluster/calls/propose-request.ts';
import { requireQuorum, throughLog } from '../cluster/calls/quorum.ts';
import { CommandKind } from '../cluster/log/command.ts';
import type { NodeEvent } from '../cluster/log/event-log.ts';
import { quorumText } from '../health/facts/quorum.ts';
import { failoversOf } from '../health/failover-history.ts';
import { completeReport } from '../health/verify/verify-report.ts';
import { Drill, type FlowProbe, noProbe } from '../moves/drill/drill.ts';
import { MoveBlockers } from '../moves/runner/move-blockers.ts';
import { Moves } from '../moves/runner/moves.ts';
import { TargetCheck } from '../moves/runner/target-check.ts';
import type { TrafficJudge } from '../moves/runner/traffic-judge.ts';
import { Switchover, type SwitchoverOptions } from '../moves/switchover.ts';
import type {
  ActivationView,
  AdminPort,
  DrillReport,
  DrillRequest,
  DrillTraffic,
  ExpectationView,
  FlowEvent,
  FlowOrder,
  FlowOrderResult,
  FlowPage,
  FlowQuery,
  FlowView,
  SetVerification,
  SurveyReport,
  VerifyReport,
} from '../views/admin-port.ts';
import type { Explanation } from '../views/coverage.ts';
import { viewExpectation } from '../views/expectation-view.ts';
import type { Failover } from '../views/health.ts';
import type { NodeStatus } from '../views/status.ts';
import { type DrainStore, DrainTerm } from './changes/drain-term.ts';
import { MemberChanges } from './changes/member-changes.ts';
import { Explainer } from './flows/explainer.ts';
import { FlowListing, nextIteration } from './flows/flow-listing.ts';
import { firstKernelCursor, KernelListing } from './flows/kernel-listing.ts';
import { NewestFlows } from './flows/newest-flows.ts';
import type { AdministeredNode } from './member/administered-node.ts';
import { isOnItsOwn } from './member/administered-node.ts';
import { Owners } from './member/owners.ts';
import { ClusterOrders } from './orders/cluster-orders.ts';
import { OrderRelay } from './orders/order-relay.ts';
import { type HealthSources, StatusBoard } from './status/status-board.ts';

export type AdminOptions = SwitchoverOptions;

export interface AdminSources extends HealthSources {
  /** Without it, moves are not judged. */
  readonly judge?: Pick<TrafficJudge, 'watch'> | undefined;
  /** Those that the role machine reads. */
  readonly moveBlockers?: MoveBlockers;
  readonly drainStore?: DrainStore;
  verifySets?(members: readonly string[]): Promise<readonly SetVerification[]>;
}

/** Between two questions for what is committed. */
const readRetryMs = 50;
/** By then each member has reported the flows that it counted for a verification. */
const reportMs = 600;

/** What people may ask of a running node and have it do. */
export class Admin implements AdminPort {
  readonly board: StatusBoard;
  readonly drainTerm: DrainTerm;
  readonly moves: Moves;
  readonly #options: AdminOptions;
  readonly #node: AdministeredNode;
  readonly #listing: FlowListing;
  readonly #kernelListing: KernelListing | null;
  readonly #newestFlows: NewestFlows;
  readonly #orders: ClusterOrders;
  readonly #drill: Drill;
  readonly #sources: AdminSources | undefined;
  readonly #explainer: Explainer;
  readonly #memberChanges: MemberChanges;

  constructor(
    options: AdminOptions,
    node: AdministeredNode,
    probe: FlowProbe = noProbe,
    nextTurn: () => Promise<void> = nextIteration,
    sources?: AdminSources,
  ) {
    this.board = new StatusBoard(options.vrrpMode, node, sources);
    this.#options = options;
    this.#node = node;
    this.#explainer = new Explainer(node, () => this.status());
    this.#sources = sources;
    this.#listing = new FlowListing(node, nextTurn);
    this.#kernelListing = node.parts.flows && new KernelListing(node, node.parts.flows, nextTurn);
    this.#newestFlows = new NewestFlows(node);
    this.#orders = new ClusterOrders(node, new OrderRelay(node), this.#listing);
    this.#memberChanges = new MemberChanges(options, node, this.board, sources);
    const switchover = new Switchover(options, node, this.board);
    const shared = { switchover, status: () => this.status() };
    this.moves = new Moves(node, {
      ...shared,
      blockers: sources?.moveBlockers ?? new MoveBlockers(node.dependencies.clock),
      check: new TargetCheck(node, { ...shared, comparison: sources?.comparison }),
      judge: sources?.judge,
      onResult: (result) => {
        this.board.lastMove = result;
      },
    });
    this.drainTerm = new DrainTerm(node, {
      board: this.board,
      store: sources?.drainStore,
      undrain: () => this.moves.undrain(),
    });
    this.#drill = new Drill(node, { ...shared, probe, runner: this.moves.runner });
  }

  status(): NodeStatus {
    return this.board.status();
  }

  waitForNewFlows(isLocal: boolean): Promise<void> {
    return this.#newestFlows.wait(isLocal);
  }

  listsKernel(): boolean {
    return isOnItsOwn(this.#node);
  }

  flows(query: FlowQuery, pageSize: number): AsyncIterable<readonly FlowView[]> {
    return this.#listingAt(0).pages(query, pageSize);
  }

  flowPage(query: FlowQuery, from: number, limit: number, signal?: AbortSignal): Promise<FlowPage> {
    return this.#listingAt(from).page(query, from, limit, signal);
  }

  orderFlows(order: FlowOrder, by?: string): Promise<FlowOrderResult> {
    return this.#orders.run(order, by ?? null);
  }

  async limitFlows(flowsMax: number): Promise<void> {
    await this.#requireQuorum();
    const log = { ...this.#node.dependencies, ...this.#node.parts };
    await proposeRequest({ kind: CommandKind.limit, flowsMax }, log).catch((cause: Error) => {
      const message = `it is not known whether the limit was set (${cause.message}); check raftwall status`;
      throw new RefusalError('no-quorum', message);
    });
    this.#node.events.noteAction({ kind: 'limit', atMs: Date.now(), flowsMax });
  }

  async barrier(): Promise<void> {
    const { clock } = this.#node.dependencies;
    const deadlineMs = clock.nowMs() + this.#options.transferTimeoutMs;
    const index = await this.#readIndex(deadlineMs);
    const behind = unknowable('the table has not caught up');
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
    return decided.map(({ index, group, node, epoch, refusedReason }) => {
      return { index, group, node, epoch, accepted: refusedReason === null, refusedReason };
    });
  }

  failovers(): readonly Failover[] {
    const { dependencies, parts } = this.#node;
    return [
      ...failoversOf(dependencies.state.activations.decided, parts.promotionTimes.uncommitted),
      ...parts.promotionTimes.unlogged,
    ];
  }

  transfer(
    target: string,
    group: string | null = null,
    isForced = false,
    waitMs?: number,
  ): Promise<readonly DrillTraffic[]> {
    return this.moves.transfer(target, group, { isForced, waitMs });
  }

  drill(request: DrillRequest): Promise<DrillReport> {
    return this.#drill.run(request);
  }

  async drain(isPersistent = false, isForced = false, waitMs?: number): Promise<DrillTraffic[]> {
    const atMs = Date.now();
    const wasDrained = this.#node.parts.departure.isDrained;
    const traffic = await this.moves.drain({ isForced, waitMs });
    if (!wasDrained) this.#node.events.noteAction({ kind: 'drain', atMs });
    if (isPersistent) await this.drainTerm.keepUntilUndrain();
    return traffic;
  }

  async drainFor(durationMs: number, isForced = false, waitMs?: number): Promise<DrillTraffic[]> {
    const atMs = Date.now();
    const traffic = this.status().witness ? [] : await this.moves.drain({ isForced, waitMs });
    this.#node.events.noteAction({ kind: 'maintenance', atMs, durationMs });
    await this.drainTerm.keepFor(durationMs);
    return traffic;
  }

  async undrain(): Promise<void> {
    const wasDrained = this.#node.parts.departure.isDrained || this.drainTerm.isMaintenance;
    await this.drainTerm.clear();
    this.moves.undrain();
    if (wasDrained) this.#node.events.noteAction({ kind: 'undrain', atMs: Date.now() });
  }

  async takeSnapshot(): Promise<BackupInfo> {
    return await this.#node.parts.consensus.takeSnapshot().catch((cause) => {
      throw new RefusalError('not-ready', `could not take a snapshot: ${(cause as Error).message}`);
    });
  }

  openBackup(): Backup | null {
    return this.#node.parts.consensus.openBackup();
  }

  async verify(repair: boolean): Promise<VerifyReport> {
    await this.#requireQuorum();
    const report = await throughLog(this.#node.parts.verification.run(repair));
    if (this.status().routed) await pause(this.#node.dependencies.clock, reportMs);
    const answered = report.nodes.flatMap((it) => (it.answered ? it.node : []));
    const sets = (await this.#sources?.verifySets?.(answered)) ?? [];
    return completeReport(report, sets, this.status());
  }

  explain(query: FlowQuery): Promise<Explanation> {
    return this.#explainer.run(query);
  }

  async survey(): Promise<SurveyReport> {
    await this.#requireQuorum();
    const report = await this.#node.parts.survey.run();
    await this.#sources?.comparison?.compareNow();
    return report;
  }

  reconcile(reason: string): Promise<void> {
    return this.#node.resyncNow(reason);
  }

  async changeMembers(change: MemberChange): Promise<void> {
    if (change.kind === 'remove' && change.force && this.board.isRemovedBy(change.id)) {
      const message = `${change.id} runs, and has removed this node. This node must join again: run \`raftwall reset\``;
      throw new RefusalError('member-change-failed', message);
    }
    if (change.kind === 'remove' && this.board.isCloneFor(change.id)) {
      const message = `${change.id} runs, and this node is a clone of its partner. See \`raftwall status\``;
      throw new RefusalError('member-change-failed', message);
    }
    let undrain = async (): Promise<unknown> => undefined;
    try {
      await this.#memberChanges.run(change, async (id) => {
        undrain = await this.moves.relieve(id);
      });
    } catch (error) {
      await undrain();
      throw error;
    }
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

  /** A listing goes on where it has begun, in the table or in the kernel. */
  #listingAt(cursor: number): FlowListing | KernelListing {
    const isOfKernel = cursor === 0 ? this.listsKernel() : cursor >= firstKernelCursor;
    return isOfKernel && this.#kernelListing !== null ? this.#kernelListing : this.#listing;
  }

  /** That a leader is gone shows only after a while: what it did not answer, the next one is asked. */
  async #readIndex(deadlineMs: number): Promise<number> {
    const { clock } = this.#node.dependencies;
    const alone = unknowable('this node has no quorum');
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

  /** The refusal names the members that are missing. */
  async #requireQuorum(): Promise<void> {
    await requireQuorum(this.#node, '').catch(() => {
      throw new RefusalError('no-quorum', quorumText(this.status().members));
    });
  }
}

function unknowable(cause: string): string {
  return `cannot confirm that the data is current (${cause}); local reads still work`;
}
