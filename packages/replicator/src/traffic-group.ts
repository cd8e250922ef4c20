import type { FlowFields } from '@raftwall/flow-table';
import { ActiveWatch } from './activity/active-watch.ts';
import { claimOf } from './activity/claim.ts';
import { Promotion } from './activity/promotion.ts';
import { VrrpReport } from './activity/vrrp-report.ts';
import { Applier } from './apply/applier.ts';
import { CommittedChanges } from './apply/committed-changes.ts';
import { Room } from './apply/room.ts';
import { excuseWindows } from './apply/window-excuses.ts';
import type {
  ActivateCommand,
  AliveCommand,
  BatchCommand,
  HandoverCommand,
  ReleaseCommand,
} from './command/command.ts';
import type { AddressRoles } from './flows/address-roles.ts';
import { Domain } from './flows/domain.ts';
import { type GroupParts, makeGroupParts } from './group-parts.ts';
import type { NodeContext } from './node-context.ts';
import type { GroupOptions, ReplicatorOptions } from './options.ts';
import type { Activity, ReadinessSink } from './ports.ts';
import type { Turns } from './reconcile/turns.ts';
import type { GroupPorts, ReplicatorDependencies } from './replicator-dependencies.ts';
import type { GroupState, Outcome } from './state/cluster-state.ts';
import type { GroupSelectors } from './state/group-selectors.ts';
import { until } from './until.ts';

export interface TrafficGroupDependencies extends ReplicatorDependencies {
  readonly ports: GroupPorts;
  readonly selectors: GroupSelectors;
  /** Comparisons of kernel and table, one at a time over all groups. */
  readonly rounds: Turns;
  /** The group's readiness has changed. */
  readonly onReadiness: () => void;
}

/**
 * One node's part in one traffic group: kernel events to the log while the node is active in it, the log to the kernel while it is
 * not (rule A6). It joins the parts; each part decides one thing.
 */
export class TrafficGroup {
  readonly name: string;
  readonly virtualAddresses: ReadonlySet<string>;
  readonly domain: Domain;
  readonly applier: Applier;
  readonly changes: CommittedChanges;
  readonly room: Room;
  readonly #options: ReplicatorOptions;
  readonly #dependencies: TrafficGroupDependencies;
  #parts: GroupParts | null = null;
  #node: NodeContext | null = null;
  #heardActive = false;
  readonly #promotion: Promotion;
  readonly #report: VrrpReport;
  readonly #activeWatch: ActiveWatch;
  #roles: AddressRoles = { all: [], exclusive: [], local: [] };
  #backupSinceMs: number;
  #readySinceMs = Number.POSITIVE_INFINITY;
  /** Since when nothing but room is missing. */
  #shortSinceMs = Number.POSITIVE_INFINITY;
  #relievedAtMs = Number.NEGATIVE_INFINITY;
  #stopped = false;

  constructor(
    group: GroupOptions,
    options: ReplicatorOptions,
    dependencies: TrafficGroupDependencies,
  ) {
    const { kernel, table, counters, clock, logger, errnoName, ports } = dependencies;
    this.name = group.name;
    this.#options = options;
    this.#dependencies = dependencies;
    const { mastering } = ports.activity;
    this.#backupSinceMs = mastering ? Number.POSITIVE_INFINITY : clock.nowMs();
    const { selectors } = dependencies;
    this.virtualAddresses = new Set(group.virtualAddresses);
    this.domain = new Domain(options.domain, (flow) => selectors.isIn(group.name, flow));
    this.room = new Room(options.room, { kernel, counters });
    this.applier = new Applier(options.applier, {
      kernel,
      table,
      room: this.room,
      domain: this.domain,
      counters,
      errnoName,
      isComparing: () => this.#parts?.reconciler.isComparing ?? false,
      onProgress: () => this.#parts?.readiness.check(),
      onRepairNeeded: (reason) => this.#parts?.schedule.request(reason),
    });
    this.#promotion = new Promotion(
      { ...options, group: group.name },
      {
        table,
        state: dependencies.state,
        applier: this.applier,
        selectors,
        clock: dependencies.clock,
        reconciler: () => this.parts.reconciler,
      },
    );
    this.changes = new CommittedChanges(options.node, {
      ...dependencies,
      applier: this.applier,
      isReplaying: () => (this.#node?.appliedIndex() ?? 0) < this.#livingAfterIndex,
      fill: () => this.#promotion.fill(),
    });
    const activationMs = options.activity.rollCallMs + options.activity.holderLostMs;
    this.#activeWatch = new ActiveWatch(
      { ...options, ...options.readiness, group: group.name, activationMs },
      { ...dependencies, activity: ports.activity },
    );
    this.#report = new VrrpReport(
      { ...options.activity, ...options.readiness, mode: options.vrrpMode },
      { sink: ports.readinessSink, clock, logger, counters },
    );
  }

  /** The parts that need the log; valid from `join` on. */
  get parts(): GroupParts {
    if (this.#parts === null) throw new Error(`group ${this.name} has not joined the log`);
    return this.#parts;
  }

  get activity(): Activity {
    return this.#dependencies.ports.activity;
  }

  get readinessSink(): ReadinessSink {
    return this.#dependencies.ports.readinessSink;
  }

  /** Makes what needs the log, and tells VRRP what is known of this node so far. */
  join(node: NodeContext): void {
    this.#node = node;
    const { ports, rounds, selectors } = this.#dependencies;
    this.#parts = makeGroupParts(this.#options, {
      ...node,
      ...ports,
      domain: this.domain,
      applier: this.applier,
      room: this.room,
      promotion: this.#promotion,
      activeWatch: this.#activeWatch,
      rounds,
      selectors,
      group: this.name,
      leads: this.name === this.#options.groups[0]?.name,
      truth: () => this.#truth(),
      mayClean: () => this.#mayClean(),
      mayLead: () => this.parts.readiness.ready && !this.#isBeingRelieved,
      obstacle: () => this.#obstacle(),
      hasHeardActive: () => this.#heardActive,
      onActive: (epoch) => this.#onActive(epoch),
      onInactive: (yielded) => this.#onInactive(yielded),
      onReadiness: (ready) => this.#onReadiness(ready),
    });
    ports.activity.onChange(() => this.#onVrrp());
    if (ports.activity.state === 'MASTER') this.parts.rescue.onMaster();
    const claim = claimOf(this.#options.vrrpMode, this.#options.activity, node);
    this.#report.start(ports.activity.state === 'MASTER', claim);
  }

  /** From now on the node may become active. */
  start(): void {
    this.parts.activation.start();
  }

  /**
   * Leaves in order (rule V4): tells VRRP, goes on capturing until another node is active, then gives the epoch up. Nobody
   * is waited for who could not take over.
   */
  async leave(hasSuccessor: () => boolean): Promise<void> {
    this.#report.leave();
    const { activation } = this.parts;
    // Also who is about to become the active node: nobody else knows what is born here until then.
    const isWriter = (): boolean => activation.state === 'active' || activation.isPromotionDue;
    await until(this.#dependencies.clock, () => !isWriter() || !hasSuccessor(), {
      timeoutMs: this.#options.activity.leaveMs,
    });
    await activation.leave();
  }

  /** Whether this node writes the group's flows. */
  get isActive(): boolean {
    return this.parts.activation.epoch > 0;
  }

  /** Nobody carries the group, so that nobody says since the start of this node what is true (rule K9); the others go on without it. */
  get isNobodys(): boolean {
    return this.applier.mode === 'blocked' && this.#dependencies.state.group(this.name).released;
  }

  /** Whether VRRP may give this node the addresses, or leave them with it. */
  get isFit(): boolean {
    return this.parts.readiness.ready || this.#isLastResort;
  }

  /** Who takes over as the last resort keeps the addresses meanwhile. */
  get #isLastResort(): boolean {
    const { vrrpMode, applier } = this.#options;
    const { readiness, lastResort } = this.parts;
    if (vrrpMode !== 'strict' || !applier.writesKernel || readiness.isBarred) return false;
    return this.isActive || lastResort.isDue;
  }

  setDrained(isDrained: boolean): void {
    this.parts.activation.setDeparting(isDrained);
    this.parts.readiness.setDrained(isDrained);
  }

  stop(): void {
    this.#stopped = true;
    this.#report.stop();
    this.#parts?.activation.stop();
    this.#parts?.capture.stop();
    this.#parts?.gap.reset();
    this.#parts?.schedule.stop();
    this.applier.setMode('blocked');
  }

  /** Storage is gone: never ready again, nothing more to the kernel. */
  fail(reason: string): void {
    this.#parts?.readiness.fail(reason);
    this.#report.leave();
  }

  /** Everything that is decided from levels, at a pace: nothing depends on having seen an edge. */
  check(): void {
    const { signOfLife, readiness, activation, holderWatch, lastResort, schedule } = this.parts;
    this.#followMastering();
    if (this.#heardActive && !activation.isPromotionDue) this.changes.catchUp();
    this.#activeWatch.noteQuorum(this.parts.consensus.status().quorum);
    if (activation.state === 'active') this.parts.gap.check();
    this.parts.rescue.check();
    signOfLife.check();
    readiness.check();
    readiness.warnIfOverdue();
    activation.check();
    holderWatch.check();
    lastResort.check();
    schedule.noteMaster(this.activity.state === 'MASTER');
    schedule.check();
    this.#showReadiness();
    this.#report.signLife();
  }

  // What the log decided of this group, in log order.

  onActivation(
    command: ActivateCommand,
    outcome: Outcome,
    index: number,
    before: GroupState,
  ): void {
    if (outcome.kind !== 'accepted') return;
    this.#activeWatch.onActivation(command.node, before);
    if (command.node === this.#options.node) this.#promotion.noteActivation(before);
    else {
      this.#hearActive(index);
      this.#parts?.readiness.onOtherActivation();
    }
    this.#report.stepForward();
    this.#parts?.activation.onActivationApplied(command, outcome, index);
    this.#showReadiness();
  }

  /** Nobody vouched for the rows, of no group (rule K9): who is active fills its own again. */
  onEmptied(): void {
    if (this.#parts !== null && this.isActive) this.#parts.schedule.request('emptied');
  }

  onRelease(command: ReleaseCommand, outcome: Outcome): void {
    this.#parts?.activation.onReleaseApplied(command, outcome);
  }

  onBatch(command: BatchCommand, outcome: Outcome, index: number): void {
    if (outcome.kind === 'accepted') this.#activeWatch.onWritten(command.node, index);
    if (command.node !== this.#options.node) {
      if (outcome.kind === 'accepted') this.#hearActive(index);
    } else if (this.#parts?.activation.epoch === command.epoch) {
      this.#parts.capture.acknowledge(this.#dependencies.state.group(this.name).nextSequence);
    }
  }

  onAlive({ node, capture }: AliveCommand, outcome: Outcome, index: number): void {
    if (outcome.kind !== 'accepted') return;
    this.#activeWatch.onWritten(node, index, capture);
    if (node === this.#options.node) return;
    this.#hearActive(index);
    this.#parts?.readiness.check();
  }

  /** A member may have started, and follows only an active node that it has heard since (rule K9). */
  onMembers(): void {
    this.#parts?.signOfLife.hurry();
  }

  onFlowRemoved(flow: FlowFields): void {
    this.#parts?.rescue.onFlowRemoved(flow);
    this.changes.flowRemoved(flow);
  }

  onHandover(command: HandoverCommand, index: number): void {
    if (index <= this.#livingAfterIndex) return;
    const isTarget = command.target === this.#options.node;
    if (!isTarget) this.#relievedAtMs = this.#dependencies.clock.nowMs();
    this.#report.handover(isTarget);
  }

  /** Leadership goes to another node, and the traffic behind it: as the active node this one must not ask for it back (rule A5). */
  get #isBeingRelieved(): boolean {
    const { handoverMs } = this.#options.activity;
    return this.#dependencies.clock.nowMs() - this.#relievedAtMs < handoverMs;
  }

  /** The addresses are about to be moved to another member. */
  stepBack(): void {
    this.#report.handover(false);
  }

  onRestoring(): void {
    this.applier.reset();
    this.changes.tableReplaced();
    this.#promotion.forget();
    this.#parts?.readiness.reset();
    this.#parts?.rescue.onRestoring();
  }

  /** As after a restart: nothing is known of this kernel, and a living active node has yet to be heard (rules T5, K9). */
  onRestored(index: number): void {
    this.#heardActive = false;
    if (this.#parts === null) return;
    if (this.activity.mastering) this.applier.setMode('addOnly');
    this.#parts.activation.onRestored(index);
    this.#showReadiness();
  }

  /** Rule K6: flows that the kernel masqueraded to it are destroyed with it. */
  onAddressLost(): void {
    this.parts.capture.onAddressLost();
  }

  onOverrun(): void {
    // What a standby's kernel has lost unheard is not to be taken for ended at a promotion (rule K8).
    if (this.applier.mode === 'standby') this.#promotion.forget();
    if (this.applier.mode === 'active') this.parts.gap.open();
    this.parts.schedule.request('overrun');
  }

  /** Whether this node has been active for so long that keepalived has added every virtual IP. */
  get hasTakenOver(): boolean {
    return (this.#parts?.activation.activeForMs ?? 0) >= this.#options.activity.handoverMs;
  }

  /** The active node resyncs when it has missed flows with NAT to an address of its own, or has copies of flows that are stranded now. */
  setAddressRoles(roles: AddressRoles): void {
    const [before, now] = [new Set(this.#roles.exclusive), new Set(roles.exclusive)];
    const known = new Set(this.#roles.all);
    const isWider = roles.local.some((address) => before.has(address) && !now.has(address));
    const isNarrower = roles.exclusive.some(
      (address) => known.has(address) && !before.has(address),
    );
    this.#roles = roles;
    this.domain.setAddressRoles(roles);
    if (this.applier.mode !== 'active') return;
    if (isWider) this.parts.gap.open();
    if (isWider || isNarrower) this.parts.schedule.request('addresses');
  }

  get #livingAfterIndex(): number {
    return this.#node?.replayedUntil() ?? Number.POSITIVE_INFINITY;
  }

  #truth(): 'kernel' | 'table' | null {
    if (this.applier.mode === 'active') return 'kernel';
    return this.applier.mode === 'standby' ? 'table' : null;
  }

  #onActive(epoch: number): void {
    this.#heardActive = true;
    this.applier.setMode('active');
    this.parts.capture.start(this.name, epoch);
    this.parts.census.json = '';
    // The heartbeat that reports the gap also shows that the promotion is complete.
    this.parts.gap.open();
    this.parts.schedule.request('activation');
    this.parts.readiness.check();
  }

  #onInactive(yielded: boolean): void {
    this.parts.capture.stop();
    this.parts.gap.reset();
    // Also without the state: MASTER may have come back while the epoch was kept for the last events (rule K8).
    if (yielded || this.activity.mastering) this.applier.setMode('addOnly');
    else this.#becomeStandby('demotion');
    void excuseWindows(this.#dependencies.table, this.applier, this.#dependencies.clock);
  }

  #onVrrp(): void {
    const { state } = this.activity;
    this.#node?.events.add('vrrp', `VRRP says ${state}`, { state, group: this.name });
    if (state === 'MASTER') this.parts.rescue.onMaster();
    this.#followMastering();
  }

  /** Leaves `addOnly` when the last sign of MASTER has gone. */
  #followMastering(): void {
    if (this.#stopped) return;
    if (this.activity.mastering) this.#backupSinceMs = Number.POSITIVE_INFINITY;
    else if (this.#backupSinceMs === Number.POSITIVE_INFINITY) {
      this.#backupSinceMs = this.#dependencies.clock.nowMs();
      if (this.applier.mode === 'addOnly') this.#becomeStandby('no longer master');
    }
  }

  #becomeStandby(reason: string): void {
    this.applier.setMode(this.#heardActive ? 'standby' : 'blocked');
    this.#parts?.schedule.request(reason);
  }

  /** Rule K9: this node may inject once an active node that lives was heard. */
  #hearActive(index: number): void {
    this.#parts?.holderWatch.noteWriting();
    if (this.#heardActive || index <= this.#livingAfterIndex) return;
    this.#heardActive = true;
    if (this.applier.mode === 'blocked') this.#becomeStandby('start');
  }

  /** Rule K10: BACKUP and level for a while, and still in contact. */
  #mayClean(): boolean {
    if (this.applier.mode !== 'standby' || !this.parts.consensus.status().quorum) {
      this.#shortSinceMs = Infinity;
      return false;
    }
    const sinceMs = Math.max(this.#backupSinceMs, this.#levelSinceMs());
    const { cleanAfterBackupMs } = this.#options.reconciler;
    return this.#dependencies.clock.nowMs() - sinceMs >= cleanAfterBackupMs;
  }

  /** What has ended takes the room of what lives: a kernel that lacks nothing else counts as level, or it would never get any. */
  #levelSinceMs(): number {
    const { readiness } = this.parts;
    const nowMs = this.#dependencies.clock.nowMs();
    this.#shortSinceMs = readiness.lacksOnlyRoom ? Math.min(this.#shortSinceMs, nowMs) : Infinity;
    return readiness.ready ? this.#readySinceMs : this.#shortSinceMs;
  }

  #obstacle(): string | null {
    if (!this.#options.applier.writesKernel) {
      return 'kernel.apply is false: this node watches and does not write its kernel';
    }
    if (this.applier.mode === 'blocked' && this.#dependencies.table.size > 0) {
      return 'no living active node has been heard of since the start';
    }
    return null;
  }

  #onReadiness(ready: boolean): void {
    const { clock, logger, onReadiness } = this.#dependencies;
    this.#readySinceMs = ready ? clock.nowMs() : Number.POSITIVE_INFINITY;
    const { name: group } = this;
    this.#node?.events.add('ready', ready ? 'ready' : 'not ready', { group });
    logger.info({ ready, reason: this.parts.readiness.reason, group }, 'readiness');
    this.#showReadiness();
    onReadiness();
  }

  #showReadiness(): void {
    if (this.#parts === null) return;
    this.#report.show({ isFit: this.isFit, secondMaster: this.#parts.activation.splitVip });
  }
}
