import type { FlowFields, FlowTable } from '@raftwall/flow-table';
import { Announcer } from './activity/announcer.ts';
import { handLeadershipOver, heirs } from './activity/heirs.ts';
import { HolderWatch } from './activity/holder-watch.ts';
import { Preparation } from './activity/preparation.ts';
import type { AdministeredNode } from './admin/administered-node.ts';
import { EventLog } from './admin/event-log.ts';
import { FlowFeed } from './admin/flow-feed.ts';
import { JoinProgress } from './admin/join-progress.ts';
import { LeadershipWatch } from './admin/leadership-watch.ts';
import type {
  ActivateCommand,
  AliveCommand,
  AnswerCommand,
  BatchCommand,
  DigestCommand,
  PreparedCommand,
  ProgressCommand,
  QuestionCommand,
  ReleaseCommand,
  RollCallCommand,
  SurveyCommand,
  SurveyedCommand,
  VerificationCommand,
} from './command/command.ts';
import { CoverageBoard } from './coverage/coverage-board.ts';
import { RefusalError } from './errors.ts';
import type { ReplicatorCounters } from './metrics.ts';
import type { ActivityOptions, ChecksOptions, GroupOptions } from './options.ts';
import type { Clock, Consensus, HostFacts, Logger } from './ports.ts';
import type { ClusterState, Outcome } from './state/cluster-state.ts';
import { FeatureAgreement } from './state/feature-agreement.ts';
import { GroupSelectors } from './state/group-selectors.ts';
import type { AppliedListener } from './state/state-machine.ts';
import { DigestWatch } from './verify/digest-watch.ts';
import { Questions } from './verify/questions.ts';
import { Survey } from './verify/survey.ts';
import { Verification } from './verify/verification.ts';

const tickMs = 100;
const noKernel = '';
const whyNotReady = 'this member is a witness: it votes and keeps the log, and carries no traffic';

export interface WitnessOptions {
  readonly cluster: string;
  readonly node: string;
  readonly version: string;
  /** As on the firewalls. */
  readonly groups: readonly GroupOptions[];
  readonly activity: ActivityOptions;
  readonly checks: ChecksOptions;
}

export interface WitnessDependencies {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly counters: ReplicatorCounters;
  readonly state: ClusterState;
  readonly table: FlowTable;
  readonly hostFacts: () => Promise<HostFacts>;
}

interface Parts {
  readonly consensus: Consensus;
  readonly announcer: Announcer;
  readonly digestWatch: DigestWatch;
  readonly verification: Verification;
  readonly survey: Survey;
  readonly questions: Questions;
  readonly preparation: Preparation;
  readonly featureAgreement: FeatureAgreement;
  readonly joinProgress: JoinProgress;
  readonly leadershipWatch: LeadershipWatch;
}

/**
 * Rule V10: a member that votes, keeps log and table, and has nothing to do with any kernel. It is never ready or active. As the
 * leader it ends the epochs of lost holders, and gives leadership away.
 */
export class Witness implements AppliedListener, AdministeredNode {
  readonly options: WitnessOptions;
  readonly dependencies: WitnessDependencies;
  readonly selectors: GroupSelectors;
  readonly events = new EventLog();
  readonly flowFeed: FlowFeed;
  readonly coverage: CoverageBoard;
  readonly #holderWatches = new Map<string, HolderWatch>();
  #parts: Parts | null = null;
  #appliedIndex: number;
  #replayedUntil = Number.POSITIVE_INFINITY;
  #failure: string | null = null;
  #givingAway = false;
  #failedTransfers = 0;
  #cancelTick: (() => void) | null = null;
  #stopped = false;

  constructor(options: WitnessOptions, appliedIndex: number, dependencies: WitnessDependencies) {
    this.options = options;
    this.dependencies = dependencies;
    this.#appliedIndex = appliedIndex;
    this.selectors = new GroupSelectors(options.groups);
    this.flowFeed = new FlowFeed(this);
    this.coverage = new CoverageBoard(dependencies.state);
  }

  /** The parts that need the log; valid from `start` on. */
  get parts(): Parts {
    if (this.#parts === null) throw new Error('the witness has not started');
    return this.#parts;
  }

  get appliedIndex(): number {
    return this.#appliedIndex;
  }

  start(consensus: Consensus): Promise<void> {
    this.#parts = this.#makeParts(consensus);
    consensus.onChange(() => this.#tick());
    this.#scheduleTick();
    return Promise.resolve();
  }

  /** There is nothing to hand over but leadership. */
  leave(): Promise<void> {
    const { consensus } = this.parts;
    return handLeadershipOver(this.options.node, { ...this.dependencies, consensus });
  }

  stop(): void {
    this.#stopped = true;
    this.#cancelTick?.();
  }

  /** Storage is gone. */
  fail(reason: string): void {
    this.#failure = reason;
    this.events.add('storage', reason, {});
  }

  kernelSide(): ReturnType<AdministeredNode['kernelSide']> {
    return {
      witness: true,
      kernelIndex: 0,
      ready: false,
      notReadyReason: this.#failure ?? whyNotReady,
      vrrp: null,
      locals: new Map(),
      capture: { lastProposed: 0, lastApplied: 0, oldestUncommittedMs: 0 },
      kernel: {
        tableDifference: this.parts.digestWatch.difference,
        entriesInKernel: null,
        entriesMax: null,
        queued: 0,
        failuresByErrno: {},
        overruns: 0,
        reconciling: false,
        reconcileProgress: null,
        lastReconcile: null,
      },
    };
  }

  drain(): Promise<void> {
    return Promise.reject(new RefusalError('unsupported', 'a witness carries no traffic'));
  }

  undrain(): void {}

  deleteFlows(): Promise<number> {
    const message = 'a witness carries no flows; they are changed on the active node';
    return Promise.reject(new RefusalError('not-active', message));
  }

  markFlows(): Promise<number> {
    return this.deleteFlows();
  }

  /** There is nothing to compare the table with. */
  reconcileNow(): Promise<void> {
    return Promise.resolve();
  }

  // What the log decided, in log order.

  onActivation(command: ActivateCommand, outcome: Outcome, index: number): void {
    const { epoch } = this.dependencies.state.group(command.group);
    if (outcome.kind !== 'accepted') return;
    this.events.add('activation', `${command.node} is the active node`, { epoch, index });
  }

  onRelease({ node, epoch, reason }: ReleaseCommand, outcome: Outcome): void {
    if (outcome.kind !== 'accepted') return;
    this.events.add('activation', `${node} released epoch ${epoch}`, { epoch, reason });
  }

  onDigest(command: DigestCommand, index: number): void {
    this.#parts?.digestWatch.onApplied(command, index);
  }

  onVerification(command: VerificationCommand, index: number): void {
    this.#parts?.verification.onApplied(command, index);
  }

  onSurvey(command: SurveyCommand, index: number): void {
    this.#parts?.survey.onSurvey(command, index);
  }

  onSurveyed(command: SurveyedCommand): void {
    this.#parts?.survey.onSurveyed(command);
  }

  onQuestion(command: QuestionCommand | AnswerCommand, index: number): void {
    this.#parts?.questions.onApplied(command, index);
  }

  onProgress(command: ProgressCommand): void {
    this.#parts?.joinProgress.onApplied(command);
  }

  /** Whoever calls waits for everybody in contact, a witness too. */
  onRollCall(_command: RollCallCommand): void {
    this.#parts?.announcer.repeat();
  }

  onPrepared(command: PreparedCommand, index: number): void {
    this.#parts?.preparation.onPrepared(command, index);
  }

  onFlowChanged(slot: number, change: Parameters<AppliedListener['onFlowChanged']>[1]): void {
    this.flowFeed.noteChanged(slot, change);
  }

  onFlowRemoved(flow: FlowFields): void {
    this.flowFeed.noteRemoved(flow);
    this.#parts?.verification.noteRemoved(flow);
  }

  onApplied(index: number): void {
    this.#appliedIndex = index;
  }

  onRestored(index: number): void {
    this.#replayedUntil = Number.POSITIVE_INFINITY;
    this.onApplied(index);
    const message = `the table was replaced by a snapshot of index ${index}`;
    this.events.add('snapshot', message, { index });
    this.flowFeed.noteRestored();
  }

  onBatch(command: BatchCommand, outcome: Outcome): void {
    this.#onWritten(command.group, outcome);
  }

  onAlive(command: AliveCommand, outcome: Outcome): void {
    if (outcome.kind === 'accepted') this.coverage.note(command);
    this.#onWritten(command.group, outcome);
  }

  // What concerns kernels and those who carry traffic.

  onHandover(): void {}
  onPrepare(): void {}
  onMembers(): void {}
  onFlowTouched(): void {}
  onExpectation(): void {}
  onRestoring(): void {}

  #makeParts(consensus: Consensus): Parts {
    const { node, checks, activity } = this.options;
    const context = {
      ...this.dependencies,
      consensus,
      events: this.events,
      replayedUntil: () => this.#replayedUntil,
      appliedIndex: () => this.#appliedIndex,
    };
    return {
      consensus,
      announcer: new Announcer(
        { node, kernelIncarnation: noKernel },
        {
          ...context,
          ownAddresses: { current: { addresses: [], floating: [] } },
          isReady: () => false,
          isLevel: () => false,
        },
      ),
      digestWatch: new DigestWatch(
        { node, intervalMs: checks.digestIntervalMs },
        { ...context, isActive: () => false },
      ),
      survey: new Survey({ ...checks, node }, context),
      questions: new Questions({ ...checks, node }, context),
      preparation: new Preparation(
        { ...activity, node },
        { ...context, groups: [], kernel: { caughtUp: () => Promise.resolve() } },
      ),
      featureAgreement: new FeatureAgreement({ node }, context),
      joinProgress: new JoinProgress(context),
      leadershipWatch: new LeadershipWatch({ node }, context),
      verification: new Verification(
        { ...checks, node },
        {
          ...context,
          active: () => this.#active,
          inspect: () => Promise.resolve(null),
          repair: () => Promise.resolve(),
          tableRepair: { made() {}, gone() {}, flush() {} },
        },
      ),
    };
  }

  get #active(): string | null {
    const { node, released } = this.dependencies.state.group(this.options.groups[0]!.name);
    return released ? null : node;
  }

  #scheduleTick(): void {
    this.#cancelTick = this.dependencies.clock.setTimer(tickMs, () => {
      this.#tick();
      if (!this.#stopped) this.#scheduleTick();
    });
  }

  #tick(): void {
    if (this.#stopped) return;
    this.#seekLiving();
    this.parts.leadershipWatch.check();
    this.parts.announcer.check();
    this.parts.featureAgreement.check();
    this.parts.joinProgress.check();
    this.parts.verification.check();
    this.parts.survey.check();
    for (const { name } of this.dependencies.state.groups()) this.#holderWatch(name).check();
    if (!this.#givingAway) void this.#giveLeadershipAway();
  }

  #seekLiving(): void {
    if (this.#replayedUntil !== Number.POSITIVE_INFINITY) return;
    this.parts.announcer.once('living', async () => {
      this.#replayedUntil = await this.parts.consensus.readIndex();
    });
  }

  #onWritten(group: string, outcome: Outcome): void {
    if (outcome.kind === 'accepted') this.#holderWatches.get(group)?.noteWriting();
  }

  #holderWatch(group: string): HolderWatch {
    const known = this.#holderWatches.get(group);
    if (known !== undefined) return known;
    const watch = new HolderWatch(
      { group, node: this.options.node, holderLostMs: this.options.activity.holderLostMs },
      {
        ...this.dependencies,
        consensus: this.parts.consensus,
        state: () => this.dependencies.state,
        wantsEpoch: () => false,
      },
    );
    this.#holderWatches.set(group, watch);
    return watch;
  }

  /** To the best heir; to the next one when that one would not have it. */
  async #giveLeadershipAway(): Promise<void> {
    const { consensus } = this.parts;
    const { state, logger } = this.dependencies;
    const status = consensus.status();
    if (status.role !== 'leader' || !status.quorum) return;
    const candidates = heirs(status, state, this.options.node);
    const heir = candidates[this.#failedTransfers % candidates.length];
    if (heir === undefined) return;
    this.#givingAway = true;
    try {
      await consensus.transferLeadership(heir);
      this.#failedTransfers = 0;
      logger.info({ to: heir }, 'a witness does not lead: leadership is given away');
    } catch (error) {
      this.#failedTransfers += 1;
      logger.warn({ err: error, to: heir }, 'leadership could not be given away');
      await new Promise<void>((resolve) =>
        this.dependencies.clock.setTimer(this.options.activity.retryMs, resolve),
      );
    }
    this.#givingAway = false;
  }
}
