import { randomUUID } from 'node:crypto';
import type { ExpectationFields, FlowFields } from '@raftwall/flow-table';
import { RefusalError } from '../../base/errors.ts';
import { type NodeOptions, readinessDefaults, type VrrpMode } from '../../base/options.ts';
import type { Consensus, Outcome } from '../../base/ports.ts';
import { Alarm, nextBeatMs, pause, Tasks } from '../../base/tasks.ts';
import { takeoverTopic } from '../../cluster/log/activation-log.ts';
import type { GroupState } from '../../cluster/log/cluster-state.ts';
import type * as Log from '../../cluster/log/command.ts';
import { CaptureState } from '../../cluster/log/command.ts';
import { EventLog } from '../../cluster/log/event-log.ts';
import { LateConsensus } from '../../cluster/log/late-consensus.ts';
import type { NodeDependencies } from '../../cluster/log/node-context.ts';
import type { SetBatch } from '../../cluster/log/sets/set-table.ts';
import type { AppliedListener } from '../../cluster/log/state-machine.ts';
import { CoverageBoard } from '../../health/coverage/coverage-board.ts';
import type { AdministeredNode, KernelSide } from '../../operator/member/administered-node.ts';
import { FlowFeed } from '../../operator/member/flow-feed.ts';
import { commitCaptured } from '../../replication/capture/settle.ts';
import { isPermanent } from '../../replication/flows/expectation-difference.ts';
import { GroupSelectors } from '../../replication/flows/group-selectors.ts';
import type { TrafficGroup } from '../group/traffic-group.ts';
import { kernelSideOf } from '../status/kernel-side.ts';
import { type FirewallSetup, makeNodeParts, type NodeParts } from './node-parts.ts';

/** A promotion takes less, unless there is no quorum. */
const promotionMs = 3_000;

/** A member of the cluster. It passes the log's decisions to the parts that they concern. A witness is a node without traffic groups. */
export class ClusterNode<Options extends NodeOptions, Dependencies extends NodeDependencies>
  implements AppliedListener, AdministeredNode
{
  options: Options;
  readonly dependencies: Dependencies;
  readonly newId: () => string;
  readonly selectors: GroupSelectors;
  readonly events = new EventLog();
  readonly flowFeed: FlowFeed;
  readonly coverage: CoverageBoard;
  readonly parts: NodeParts;
  /** In the order of the configuration. */
  readonly groups: readonly TrafficGroup[];
  readonly #consensus = new LateConsensus();
  readonly #tasks: Tasks;
  readonly #ticker: Alarm;
  #appliedIndex: number;
  #replayedUntil = Number.POSITIVE_INFINITY;
  #isRunning = false;
  #isCheckDue = false;
  #failure: string | null = null;

  constructor(
    options: Options,
    appliedIndex: number,
    dependencies: Dependencies,
    firewall: FirewallSetup | null,
  ) {
    const { clock, counters } = dependencies;
    this.options = options;
    this.dependencies = dependencies;
    this.selectors = new GroupSelectors(options.groups);
    this.flowFeed = new FlowFeed(this);
    this.coverage = new CoverageBoard(dependencies.state);
    this.#appliedIndex = appliedIndex;
    this.#tasks = new Tasks(options.activity.retryMs, { clock, counters, poll: this.#check });
    this.#ticker = new Alarm(clock, () => this.#tick());
    const context = {
      // Unlike `randomBytes`, it draws on a buffer. The simulator's dependencies replace it.
      newId: () => randomUUID().replaceAll('-', '').slice(-16),
      ...dependencies,
      consensus: this.#consensus,
      events: this.events,
      tasks: this.#tasks,
      replayedUntil: () => this.#replayedUntil,
      appliedIndex: () => this.#appliedIndex,
      wake: () => this.#wake(),
    };
    this.newId = context.newId;
    this.parts = makeNodeParts(options, context, this.selectors, firewall);
    this.groups = this.parts.firewall?.groups ?? [];
    this.onApplied(appliedIndex);
  }

  get appliedIndex(): number {
    return this.#appliedIndex;
  }

  /** It has applied all that was committed when it started, or when it got a snapshot. */
  get isCaughtUp(): boolean {
    return this.#appliedIndex >= this.#replayedUntil;
  }

  get kernelIndex(): number {
    return Math.min(this.#appliedIndex, ...this.groups.map(({ applier }) => applier.kernelIndex));
  }

  get isDisqualified(): boolean {
    return this.#failure !== null || this.groups.some(({ isDisqualified }) => isDisqualified);
  }

  /** Joins the log, and on a firewall the kernel and VRRP. */
  async start(consensus: Consensus, isDrained = false): Promise<void> {
    this.#consensus.attach(consensus);
    this.parts.calls.start();
    if (isDrained) this.parts.departure.startDrained();
    this.parts.promotionTimes.start();
    await this.parts.firewall?.start();
    this.#isRunning = true;
    consensus.onChange(this.#check);
    this.#tick();
  }

  /** Hands traffic and leadership over before the daemon exits. */
  async leave(successors?: readonly string[]): Promise<void> {
    await this.parts.departure.leave(successors);
    await this.parts.firewall?.restore?.saved.leave();
    await this.parts.firewall?.restore?.stamps.flush();
  }

  /** Hands traffic and leadership over for maintenance. */
  async drain(successors?: readonly string[]): Promise<void> {
    if (this.groups.length === 0)
      throw new RefusalError('unsupported', 'a witness carries no traffic');
    await this.parts.departure.drain(successors);
  }

  undrain(): void {
    this.parts.departure.undrain();
  }

  stop(): void {
    this.#isRunning = false;
    const { firewall, leaderDuties } = this.parts;
    for (const part of [this.#ticker, this.#tasks, leaderDuties, firewall]) part?.stop();
  }

  /** The storage has failed. The node is never ready again. */
  fail(reason: string): void {
    this.#failure = reason;
    this.events.add('storage', reason, {});
    for (const group of this.groups) group.fail(reason);
  }

  kernelSide(mode: VrrpMode | null = null): KernelSide {
    return kernelSideOf(this.parts, mode, this.#failure);
  }

  /** Resolves when the table has the flows that this kernel has now, or after a second. */
  async settle(): Promise<void> {
    const { settleMs } = this.options.activity;
    const active = this.groups.filter(({ isActive }) => isActive);
    await Promise.all(active.map(({ parts }) => commitCaptured(parts, settleMs)));
  }

  /** A full resync. keepalived's notify script may ask for it during a promotion, so that is waited for. */
  async resyncNow(reason = 'request'): Promise<void> {
    const { clock } = this.dependencies;
    const deadlineMs = clock.nowMs() + promotionMs;
    for (const { parts } of this.groups) {
      while (!(await parts.resync.run(reason, 'repair')) && clock.nowMs() < deadlineMs) {
        await pause(clock, this.options.activity.retryMs);
      }
    }
  }

  // The log's decisions, in log order.

  onActivation(
    { group, node, attempt }: Log.ActivateCommand,
    outcome: Outcome,
    index: number,
    before?: GroupState,
  ): void {
    if (outcome.kind !== 'accepted') return;
    const { state, table } = this.dependencies;
    const now = state.group(group);
    this.events.add('activation', `${node} is the active node`, { epoch: now.epoch, index, group });
    // A node may activate before it knows where the replayed log ends.
    const role = this.#group(group)?.role;
    const isNew =
      index > this.#replayedUntil || (role?.name === 'claiming' && role.attempt === attempt);
    if (isNew && node === this.options.node)
      this.parts.promotionTimes.noteActivation(group, now.epoch);
    this.#group(group)?.onActivation(node, index, before ?? now);
    this.#wake();
    // The activation may have emptied the table of all groups.
    if (table.size > 0) return;
    for (const { isActive, parts } of this.groups) if (isActive) parts.schedule.request('emptied');
  }

  onRelease({ node, epoch, reason, group }: Log.ReleaseCommand, outcome: Outcome): void {
    if (outcome.kind !== 'accepted') return;
    this.events.add('activation', `${node} is no longer the active node`, { epoch, reason, group });
    this.#group(group)?.dispatch({ kind: 'poll' });
    this.#wake();
  }

  onBatch(command: Log.BatchCommand, outcome: Outcome, index = 0): void {
    const { group, node, epoch } = command;
    const isAccepted = outcome.kind === 'accepted';
    if (isAccepted) this.parts.firewall?.onBatch(command, index);
    if (isAccepted) this.parts.leaderDuties.noteWritten(group);
    this.#group(group)?.onBatch(node, epoch, isAccepted, index);
  }

  onAlive(command: Log.AliveCommand, outcome: Outcome, index = 0): void {
    if (outcome.kind !== 'accepted') return;
    const { group, capture = CaptureState.unknown, asOfIndex = 0 } = command;
    this.coverage.note(command);
    this.parts.leaderDuties.noteWritten(group);
    this.#group(group)?.dispatch({ kind: 'written', index, capture, asOfIndex });
  }

  onHandover({ group, target }: Log.HandoverCommand, index: number): void {
    if (index <= this.#replayedUntil) return;
    this.#notePlan(group, 'transfer');
    this.parts.leaderDuties.check({ kind: 'transfer' });
    this.#group(group)?.dispatch({ kind: 'transfer', isTarget: target === this.options.node });
  }

  onPrepare(command: Log.PrepareCommand, index: number): void {
    if (index > this.#replayedUntil) this.#notePlan(command.group, 'drain');
    this.parts.preparation.onPrepare(command, index);
  }

  onPrepared(command: Log.PreparedCommand, index: number): void {
    this.parts.preparation.onPrepared(command, index);
  }

  onMembers(index: number): void {
    this.parts.firewall?.onMembers();
    for (const group of this.groups) group.onMembers(index);
    this.#wake();
  }

  onSteering(): void {
    if (this.#isRunning) this.parts.firewall?.context.steering()?.onMap();
  }

  onSets(batch: SetBatch, index: number, members: readonly string[]): void {
    this.dependencies.onSets?.(batch, index, members);
    if (this.#isRunning) this.parts.firewall?.restore?.stamps.hurry(index);
  }

  onDigest(command: Log.DigestCommand, index: number): void {
    this.parts.digestWatch.onApplied(command, index);
  }

  onVerify({ request }: Log.VerifyCommand, index: number): void {
    this.parts.verification.answers.onBarrier(request, index);
  }

  onRollCall(command: Log.RollCallCommand, index = 0): void {
    this.parts.rollCall.onApplied(command.node, index);
    this.parts.announcer.repeat();
  }

  onProgress(command: Log.ProgressCommand): void {
    this.parts.joinProgress.onApplied(command);
  }

  onQuestion(command: Log.QuestionCommand | Log.AnswerCommand, index: number): void {
    if ('topic' in command && command.topic === takeoverTopic) {
      this.dependencies.state.activations.noteTakeover(command.body);
    } else this.parts.questions.onApplied(command, index);
  }

  onFlowTouched(slot: number): void {
    this.parts.firewall?.groupOfRow(slot)?.parts.changes.flowTouched(slot);
  }

  onFlowChanged(slot: number, change: 'created' | 'replaced' | 'updated', _source = ''): void {
    this.flowFeed.noteChanged(slot, change);
    const group = this.parts.firewall?.groupOfRow(slot);
    group?.parts.changes.flowChanged(slot, change === 'replaced');
    if (change !== 'updated') group?.parts.expectations.onFlowCreated(slot);
  }

  onFlowsClosed(creates: Uint8Array): void {
    this.flowFeed.noteClosed(creates);
  }

  onFlowRemoved(flow: FlowFields, isRevoked = false): void {
    this.flowFeed.noteRemoved(flow);
    this.parts.firewall?.groupOfFlow(flow)?.parts.changes.flowRemoved(flow, isRevoked);
  }

  onExpectation(
    expectation: ExpectationFields,
    change: 'expected' | 'gone',
    _source: string,
  ): void {
    const at = this.selectors.indexOfKey(this.dependencies.table, expectation.master);
    const parts = this.groups[at]?.parts;
    if (change === 'expected') parts?.expectations.onLogged(expectation);
    // On a steering owner this is the echo of its own event, and the next registration may be in the kernel by now.
    else if (isPermanent(expectation) && parts?.ownerChanges.carries(expectation.master)) return;
    parts?.changes.expectationChanged(expectation, change);
  }

  onApplied(index: number): void {
    if (this.#appliedIndex < this.#replayedUntil && this.#replayedUntil <= index) this.#wake();
    this.#appliedIndex = index;
    this.parts.firewall?.link.onApplied(index);
    for (const { applier } of this.groups) applier.setAppliedIndex(index);
  }

  async onRestoring(): Promise<void> {
    await Promise.all(this.groups.map((group) => group.onRestoring()));
  }

  /** As after a restart, it is not known which of the following entries are history. */
  onRestored(index: number): void {
    this.#replayedUntil = Number.POSITIVE_INFINITY;
    this.parts.firewall?.context.dataThread.post({ kind: 'restored', index });
    this.onApplied(index);
    const message = `the table was replaced by a snapshot of index ${index}`;
    this.events.add('snapshot', message, { index });
    this.flowFeed.noteRestored();
    this.parts.firewall?.onMembers();
    for (const group of this.groups) group.onRestored();
    this.#wake();
  }

  #group(name: string): TrafficGroup | undefined {
    return this.groups.find((group) => group.name === name);
  }

  #notePlan(group: string, plan: 'transfer' | 'drain'): void {
    this.parts.promotionTimes.notePlan(group, this.dependencies.state.group(group).epoch, plan);
  }

  /** Twice a second, also on an idle node. */
  #tick(): void {
    const { signOfLifeMs } = this.parts.firewall?.options.readiness ?? readinessDefaults;
    this.#ticker.set(nextBeatMs(this.dependencies.clock.nowMs(), signOfLifeMs));
    this.#check();
    for (const group of this.groups) group.tick();
  }

  #wake(): void {
    if (this.#isCheckDue) return;
    this.#isCheckDue = true;
    void Promise.resolve().then(() => this.#isCheckDue && this.#check());
  }

  /** Every part compares what is committed with what should be. */
  readonly #check = (): void => {
    const { parts } = this;
    this.#isCheckDue = false;
    if (!this.#isRunning) return;
    const status = parts.consensus.status();
    parts.leadershipWatch.check(status);
    if (this.isCaughtUp) parts.leadershipWatch.checkActive();
    if (this.#replayedUntil === Number.POSITIVE_INFINITY && status.quorum) {
      this.#tasks.run('living', () => this.#findEndOfHistory());
    }
    parts.firewall?.check();
    if (status.quorum) parts.announcer.check();
    parts.featureAgreement.check(status);
    parts.joinProgress.check(status);
    parts.questions.check();
    parts.digestWatch.check();
    parts.leaderDuties.check();
  };

  async #findEndOfHistory(): Promise<void> {
    this.#replayedUntil = await this.#consensus.readIndex();
    // The active nodes answer an announcement with a heartbeat, which this node now waits for.
    this.parts.announcer.repeat();
  }
}
