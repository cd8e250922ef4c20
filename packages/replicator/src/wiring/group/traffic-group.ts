import type { GroupOptions, ReplicatorOptions } from '../../base/options.ts';
import type { Activity, ReadinessSink } from '../../base/ports.ts';
import { Alarm, Tasks } from '../../base/tasks.ts';
import type { PeerMessage } from '../../cluster/calls/messages.ts';
import type { GroupState } from '../../cluster/log/cluster-state.ts';
import { CaptureState } from '../../cluster/log/command.ts';
import type { AddressRoles } from '../../cluster/members/address-roles.ts';
import { type Beacon, Beacons } from '../../cluster/members/beacons.ts';
import { takeoverMsOf } from '../../cluster/role/contact.ts';
import { policyOf } from '../../cluster/role/modes/policies.ts';
import type { ModePolicy } from '../../cluster/role/modes/policy.ts';
import { type NotReady, notReadyOf } from '../../cluster/role/not-ready.ts';
import { mayClean } from '../../cluster/role/outputs.ts';
import {
  type Effect,
  epochOf,
  type Facts,
  type Input,
  isCapturing,
  type Role,
  type RoleOptions,
  type RoleState,
} from '../../cluster/role/state.ts';
import { initialState, step } from '../../cluster/role/step.ts';
import { PathChecks } from '../../health/path-checks/path-checks.ts';
import { lossyModesOf } from '../../health/report.ts';
import { Heartbeat } from '../../replication/capture/heartbeat.ts';
import { commitCaptured, settle } from '../../replication/capture/settle.ts';
import type { GroupSettings } from '../../replication/data-thread/messages/channel.ts';
import { RevokedExpiry } from '../../replication/ended/revoked-expiry.ts';
import { RevokedHandOver } from '../../replication/ended/revoked-hand-over.ts';
import type { Domain } from '../../replication/flows/domain.ts';
import type { Applier } from '../../replication/inject/applier.ts';
import { ActiveDumps } from './active-dumps.ts';
import { type FirewallContext, type GroupParts, makeGroupParts } from './group-parts.ts';
import { RoleLog } from './role-log.ts';
import { RoleRequests } from './role-requests.ts';
import { TrackFileWriter } from './track-file-writer.ts';

/** A disk that hangs stops the track file's renewal too. The standbys have to step back before keepalived notices that. */
const stuckMs = 2_000;

const disqualifyingReasons: readonly NotReady['reason'][] = [
  'no-capacity',
  'path',
  'path-flapping',
  'move-failed',
];

type EffectHandlers = {
  readonly [Kind in Effect['kind']]: (effect: Effect & { kind: Kind }) => void;
};

/** One node's part in one traffic group: it feeds the role state machine, and runs its effects. */
export class TrafficGroup {
  readonly name: string;
  virtualAddresses: ReadonlySet<string>;
  readonly activity: Activity;
  readonly readinessSink: ReadinessSink;
  readonly parts: GroupParts;
  readonly domain: Domain;
  readonly applier: Applier;
  readonly beacons: Beacons;
  /** null if the path checks are off. */
  readonly pathChecks: PathChecks | null;
  readonly #options: ReplicatorOptions;
  #roleOptions: RoleOptions;
  readonly #policy: ModePolicy;
  readonly #context: FirewallContext;
  readonly #heartbeat: Heartbeat;
  readonly #revokedExpiry: RevokedExpiry;
  readonly #revokedHandOver: RevokedHandOver;
  readonly #dumps: ActiveDumps;
  readonly #trackFile: TrackFileWriter;
  readonly #log: RoleLog;
  readonly #tasks: Tasks;
  readonly #alarm: Alarm;
  readonly #effects: EffectHandlers;
  /** The first is being handled. An effect may cause another input, which waits for the effects after it. */
  readonly #inputs: Input[] = [];
  #state = initialState;
  #publishedActive: string | null = null;

  constructor(group: GroupOptions, options: ReplicatorOptions, context: FirewallContext) {
    const { name } = group;
    const { clock, counters } = context;
    const ports = context.portsOf(name);
    const poll = (): void => this.dispatch({ kind: 'poll' });
    this.name = name;
    this.virtualAddresses = new Set(group.virtualAddresses);
    this.activity = ports.activity;
    this.readinessSink = ports.readinessSink;
    this.#options = options;
    const { writesKernel } = options.applier;
    const isAsymmetric = options.replication?.asymmetric ?? false;
    const isLossless = lossyModesOf(options.replication).length === 0;
    this.#roleOptions = {
      ...options,
      group: name,
      writesKernel,
      isLossless,
      isAsymmetric,
      runId: context.newId(),
    };
    this.#policy = policyOf(options.vrrpMode);
    this.#context = context;
    this.#trackFile = new TrackFileWriter(ports.readinessSink, context);
    this.#log = new RoleLog(this.#roleOptions, context, () => this.notReadyReason);
    this.#tasks = new Tasks(options.activity.retryMs, { clock, counters, poll });
    this.#alarm = new Alarm(clock, poll);
    this.#dumps = new ActiveDumps(this, clock, () => this.#heartbeat.send());
    this.parts = makeGroupParts(name, options, context, {
      activity: ports.activity,
      vipStamps: () => this.vipStamps,
      followsVips: () => this.#followsVips,
      isBackup: () => this.#isBackup,
      dispatch: (input) => this.dispatch(input),
      mayClean: () => mayClean(this.#state, clock.nowMs(), options.resync.cleanAfterBackupMs),
      hasGap: () => this.gap !== 0,
      hasLostTraffic: () => this.#hasLostTraffic,
      isReady: () => this.isReady,
      untestedOnPath: () => this.#dumps.untestedOnPath(),
      observeDump: (truth) => this.#dumps.observe(truth),
    });
    this.parts.resync.wasMaster = context.state.activations.mayHaveCarried(name, options.node);
    this.domain = this.parts.domain;
    this.applier = this.parts.applier;
    const revokedContext = {
      ...this.parts,
      questions: context.questions,
      commitCaptured: (timeoutMs: number) => commitCaptured(this.parts, timeoutMs),
    };
    this.#revokedExpiry = new RevokedExpiry(revokedContext);
    this.#revokedHandOver = new RevokedHandOver(revokedContext);
    this.pathChecks = this.#makePathChecks();
    this.#effects = this.#makeEffects();
    this.beacons = new Beacons({ node: options.node, group: name }, context, () => this.#beacon());
    this.#heartbeat = new Heartbeat(this.parts, () => ({
      epoch: isCapturing(this.role) ? this.role.epoch : 0,
      hasGap: this.gap !== 0 || (this.#state.isCutOff && !context.consensus.isGuest),
      oldestUncommittedMs: this.parts.capture.oldestUncommittedMs,
      coverage: this.#dumps.coverage,
    }));
  }

  get state(): Readonly<RoleState> {
    return this.#state;
  }

  get role(): Role {
    return this.#state.role;
  }

  /** Whether this node owns the group's epoch. */
  get isActive(): boolean {
    return epochOf(this.role) > 0;
  }

  /** The number of the open capture gap, or 0. */
  get gap(): number {
    return isCapturing(this.role) ? this.role.gap : 0;
  }

  /** As in `TenureContext`. */
  get vipStamps(): readonly string[] | null {
    if (!this.#policy.movesVips) return [];
    if (!this.activity.mastering) return null;
    const times = [...this.#context.addresses.creationTimes()];
    return times.filter(([it]) => this.virtualAddresses.has(it)).map((it) => it.join(' '));
  }

  /** VRRP may report MASTER for a moment after the VIPs have left, and the masqueraded flows with them. */
  get #lacksVips(): boolean {
    const isVisible = this.virtualAddresses.size > 0 && 'creationTimes' in this.#context.addresses;
    return this.#policy.movesVips && isVisible && !this.vipStamps?.length;
  }

  get #hasLostTraffic(): boolean {
    const { lostAddresses } = this.parts.capture.destroys;
    return lostAddresses.hasVip && this.#followsVips && !this.vipStamps?.length;
  }

  get #followsVips(): boolean {
    const isRouted = this.#roleOptions.isAsymmetric || this.#context.steering() !== null;
    return this.#policy.movesVips && !isRouted && !this.parts.forwarders.isShared;
  }

  get #isBackup(): boolean {
    return (
      (this.role.name === 'standby' || this.role.name === 'syncing') && !this.activity.mastering
    );
  }

  get #activeNode(): string | null {
    const { node, released, promoted } = this.#context.state.group(this.name);
    return promoted && !released ? node : null;
  }

  get dataSettings(): GroupSettings {
    const { epoch } = this.#context.state.group(this.name);
    const { capture, isForwarding, resync, tenure, forwarders } = this.parts;
    const isOnlyForwarder = this.activity.mastering && this.#followsVips;
    const isAuthoritative = isOnlyForwarder || (this.isActive && !forwarders.isShared);
    return {
      mode: this.applier.mode,
      epoch: epochOf(this.role) || epoch,
      active: this.#activeNode,
      isMaster: this.activity.mastering,
      forwards: isForwarding(),
      wasMaster: resync.wasMaster,
      hasResumed: tenure.isResumed && tenure.isUnrivaled && isAuthoritative,
      hasTenure: tenure.isUnrivaled && isOnlyForwarder,
      isOnlyForwarder,
      hasLostTraffic: this.#hasLostTraffic,
      resyncedLosses: resync.resyncedLosses,
      isTableFull: capture.isFull,
    };
  }

  /** For how long a standby that is cut off stays ready. */
  get takeoverMs(): number {
    if (!this.#policy.electsWithoutQuorum) return this.#roleOptions.readiness.quorumLostMs;
    return takeoverMsOf({ options: this.#roleOptions, facts: this.#facts() });
  }

  get isReady(): boolean {
    return this.#state.readiness.name === 'ready';
  }

  /** It is not ready for a reason that a quorum would not remove. */
  get isDisqualified(): boolean {
    if (this.#state.isDrained) return true;
    const facts = this.#facts();
    const notReady = notReadyOf(this.#roleOptions, this.#state, facts);
    return (
      notReady !== null &&
      (notReady === facts.missingHooks || disqualifyingReasons.includes(notReady.reason))
    );
  }

  get notReady(): NotReady | null {
    return notReadyOf(this.#roleOptions, this.#state, this.#facts());
  }

  get notReadyReason(): string | null {
    return this.notReady?.text ?? null;
  }

  /** Call it when kernel events arrive. From then on the node may become active. */
  start(): void {
    const { events } = this.#context;
    const noteVips = (): void => {
      this.parts.forwarding.check();
      if (this.activity.mastering) this.parts.resync.wasMaster = true;
      this.parts.tenure.check();
    };
    this.pathChecks?.start();
    this.activity.onChange(() => {
      const { state } = this.activity;
      this.#context.sleep.wake();
      events.add('vrrp', `The VRRP state is ${state}`, { state, group: this.name });
      noteVips();
      this.dispatch({ kind: 'poll' });
      // A new MASTER may be deferring its claim to this one.
      if (this.pathChecks !== null && this.#policy.electsWithoutQuorum) this.beacons.send();
      this.#context.wake();
    });
    noteVips();
    this.#log.awaitReadiness();
    this.dispatch({ kind: 'start', trackValue: this.readinessSink.value });
  }

  stop(): void {
    this.dispatch({ kind: 'stop' });
    const { schedule, expectations } = this.parts;
    expectations.poll.stop();
    this.pathChecks?.stop();
    for (const part of [schedule, this.beacons, this.#heartbeat, this.#tasks, this.#alarm])
      part.stop();
  }

  /** @param isWider flows may be replicated now that were not */
  reconfigure(options: ReplicatorOptions, isWider: boolean): void {
    const { groups, domain, capture, replication, activity } = options;
    this.virtualAddresses = new Set(
      groups.find(({ name }) => name === this.name)?.virtualAddresses,
    );
    this.#roleOptions = {
      ...this.#roleOptions,
      activity,
      isLossless: lossyModesOf(replication).length === 0,
    };
    this.domain.reconfigure(domain);
    this.parts.capture.admission.setFilter(capture);
    this.parts.capture.destroys.deferFor(capture.destroyHoldMs);
    if (!isWider) return;
    this.dispatch({ kind: 'events-lost' });
    this.parts.schedule.request('filter');
  }

  fail(reason: string): void {
    this.dispatch({ kind: 'fail', reason });
    this.#heartbeat.hurry();
  }

  /** Twice a second. */
  tick(): void {
    this.#trackFile.renew();
    this.parts.forwarding.check();
    if (this.parts.isForwarding()) this.parts.forwarders.announce();
    this.#log.check();
  }

  dispatch(input: Input): void {
    const inputs = this.#inputs;
    if (inputs.push(input) > 1) return;
    try {
      for (const next of inputs) this.#step(next);
    } finally {
      inputs.length = 0;
    }
  }

  /** The log has accepted an activation. */
  onActivation(node: string, index: number, before: GroupState): void {
    if (node === this.#options.node) {
      if (!this.#lacksVips) this.parts.tenure.inferFrom(before, index);
      this.parts.resync.wasMaster = true;
    }
    this.parts.tenure.check();
    this.pathChecks?.check();
    this.dispatch({ kind: 'activation', index, before });
  }

  /** The log has decided a batch. */
  onBatch(node: string, epoch: number, isAccepted: boolean, index: number): void {
    if (node === this.#options.node && epoch === epochOf(this.role)) {
      this.parts.capture.window.outbox.acknowledge(
        this.#context.state.group(this.name).nextSequence,
      );
    }
    if (!isAccepted) return;
    this.dispatch({ kind: 'written', index, capture: CaptureState.unknown, asOfIndex: 0 });
  }

  /** A member may have started, and waits for a heartbeat. */
  onMembers(index: number): void {
    this.#heartbeat.hurry(index);
  }

  /** Resolves when the old table is no longer needed. */
  onRestoring(): Promise<void> {
    this.dispatch({ kind: 'restoring' });
    this.applier.reset();
    if (!this.activity.mastering && !this.parts.isForwarding()) this.parts.resync.forgoHandOver();
    return this.parts.promotion.forgetTable((row) => this.parts.changes.flowRemoved(row));
  }

  onRestored(): void {
    this.parts.tenure.check();
    this.parts.tenure.flagRows();
    this.dispatch({ kind: 'restored' });
  }

  onOverrun(): void {
    this.parts.resync.losses += 1;
    // Entries that a standby's kernel has lost without an event must not count as closed at a promotion.
    if (this.applier.mode === 'standby') this.parts.promotion.forget();
    this.dispatch({ kind: 'events-lost' });
    this.parts.schedule.request('overrun');
  }

  /** A VIP may leave and return before VRRP reports either. Only a promotion restores the masqueraded flows that went with it. */
  onVipAdded(): void {
    this.parts.capture.destroys.onVip(true);
    if (this.role.name !== 'active' || !this.parts.capture.destroys.lostAddresses.hasVip) return;
    this.parts.tenure.end();
    this.dispatch({ kind: 'sequence-lost' });
  }

  /** The active node resyncs when it has missed flows with NAT to an address of its own, or has copies of flows that are stranded now. */
  setAddressRoles(roles: AddressRoles): void {
    const { isWider, isNarrower } = this.domain.setAddressRoles(roles);
    if (!isCapturing(this.role)) return;
    if (isWider) this.dispatch({ kind: 'events-lost' });
    if (isWider || isNarrower) this.parts.schedule.request('addresses');
  }

  /** Resolves with whether everything that has happened in this kernel is committed, within about `timeoutMs`. */
  settle(timeoutMs: number = this.#options.activity.settleMs): Promise<boolean> {
    return settle(this.parts, timeoutMs, () => this.parts.expectations.poll.flush());
  }

  onBeacon(message: PeerMessage): void {
    this.beacons.receive(message);
    // A deferred claim and a failback that waits depend on the MASTER's beacon.
    const isDelayed = this.isReady && this.#state.trackValue === 0;
    if (this.pathChecks !== null && (this.role.name === 'claiming' || isDelayed))
      this.dispatch({ kind: 'poll' });
  }

  #makePathChecks(): PathChecks | null {
    const { openNetwork, selectors, probeBudget, kernel, disk } = this.#context;
    const { groups, kernelIncarnation } = this.#options;
    if (openNetwork === undefined || this.#options.pathChecks === 'off') return null;
    return new PathChecks(this.#options.node, this.name, {
      ...this.#context,
      ...openNetwork(this.name),
      budget: probeBudget,
      groupCount: groups.length,
      kernel: kernelIncarnation,
      hasRunBefore: disk?.stamp?.synced?.kernel === kernelIncarnation,
      forwardedPackets: () => kernel.forwardedPackets(),
      isMoveExpected: () => this.beacons.isMoveExpected(),
      activity: this.activity,
      vips: () => this.virtualAddresses,
      carries: (flow) => selectors.isIn(this.name, flow) && this.domain.isForwarded(flow),
      isCaptured: () => isCapturing(this.role) && this.gap === 0,
    });
  }

  #beacon(): Beacon {
    const { mastering: isMaster, priority = null } = this.activity;
    const isStuck = this.parts.capture.overdueMs >= stuckMs;
    return {
      isMaster,
      priority,
      depth: this.#context.sleep.depth,
      isEligible: this.#state.trackValue > 0,
      replicates: this.isActive && this.#state.hasQuorum && !isStuck,
    };
  }

  #facts(): Facts {
    const { clock, consensus, state, table, hooksWatch, routeSink, moveBlockers } = this.#context;
    const { mastering, advertIntervalMs = null, priority = null, failbackDelayMs } = this.activity;
    const onlyReports = this.#options.pathChecks === 'report' || !this.#roleOptions.writesKernel;
    return {
      nowMs: clock.nowMs(),
      vrrp: { state: this.activity.state, mastering, advertIntervalMs, priority, failbackDelayMs },
      pathChecks: onlyReports ? undefined : this.pathChecks?.facts,
      peers: this.beacons.peers,
      needsActiveNode:
        Boolean(routeSink ?? this.#context.steering()) || this.parts.forwarding.isOnAsymmetricPath,
      isGuest: consensus.isGuest,
      cluster: consensus.status(),
      quorumAgeMs: consensus.quorumAgeMs(),
      log: state,
      appliedIndex: this.#context.appliedIndex(),
      kernelIndex: this.applier.kernelIndex,
      waitingSinceMs: this.applier.waitingSinceMs,
      replayedUntil: this.#context.replayedUntil(),
      isTableEmpty: table.size === 0,
      missingHooks: mastering ? hooksWatch.lastingLack : hooksWatch.lack,
      areHooksChecked: hooksWatch.isChecked,
      shortage: this.parts.room.shortage,
      sharedStateLack: this.#context.sharedStateLack?.(this.isReady) ?? null,
      proofFailure: this.#context.proofFailure(),
      restore: this.#context.restorePhase(),
      joinBlocker: this.#context.joinBlocker?.() ?? null,
      failedMove: moveBlockers?.failure ?? null,
      blocksFailback:
        moveBlockers?.allowsFailback(this.name, state.group(this.name).epoch) === false,
      isReclaiming: moveBlockers?.reclaimed.has(this.name) === true,
    };
  }

  #step(input: Input): void {
    const next = step(this.#roleOptions, this.#policy, this.#state, input, this.#facts());
    const { name } = next.state.role;
    const beginsHandOver = next.state.paths.givesWay && !this.#state.paths.givesWay;
    if (input.kind === 'events-lost') this.#dumps.outdate();
    this.#state = next.state;
    for (const effect of next.effects) {
      (this.#effects[effect.kind] as (effect: Effect) => void)(effect);
    }
    if (name === 'starting' || name === 'stopped') return;
    this.#alarm.set(next.wakeAtMs);
    if (beginsHandOver) this.#context.moveBlockers?.onHandOver(this.name);
    if (isCapturing(this.role)) this.#heartbeat.check();
    if (input.kind === 'activation' || this.#publishedActive !== this.#activeNode)
      this.#context.publish();
    this.#publishedActive = this.#activeNode;
    this.parts.promotion.check();
    this.#revokedExpiry.check();
    this.#revokedHandOver.check();
    if (isCapturing(this.role)) this.#dumps.checkPaths();
    this.parts.schedule.check(this.activity.state === 'MASTER');
  }

  #makeEffects(): EffectHandlers {
    const { applier, capture, promotion, schedule } = this.parts;
    const { announcer, wake } = this.#context;
    const tasks = this.#tasks;
    const requests = new RoleRequests(this, this.#options, this.#context);
    return {
      role: ({ from, to }) => {
        this.#log.onRole(from, to);
        this.dispatch({ kind: 'poll' });
        wake();
      },
      ready: ({ isReady }) => {
        this.#log.onReady(isReady);
        wake();
      },
      inject: ({ mode }) => {
        applier.setMode(mode);
        this.#context.publish();
      },
      track: ({ value, ageMs }) => {
        this.#trackFile.set(value, ageMs);
        if (this.#policy.electsWithoutQuorum) this.beacons.send();
        wake();
      },
      'lease-expired': () => this.#log.onLeaseExpired(),
      'start-capture': ({ epoch }) => {
        this.#dumps.restart();
        capture.start(epoch);
      },
      'stop-capture': ({ flushes }) => {
        if (flushes) capture.flushAll();
        capture.stop();
      },
      resync: ({ reason }) => schedule.request(reason),
      'quorum-regained': () => schedule.requestSoon('quorum regained'),
      'set-liberal': () => void promotion.onDemoted(),
      heartbeat: () => this.#heartbeat.send(),
      'ask-heartbeat': () => announcer.repeat(),
      fill: () => void promotion.fill(),
      claim: (it) => tasks.run('activate', () => requests.claim(it), it.attempt),
      promote: ({ epoch }) => tasks.run('promote', () => requests.promote(epoch), epoch),
      settle: ({ epoch }) => tasks.run('settle', () => requests.demote(epoch), epoch),
      release: ({ epoch }) => tasks.run('release', () => requests.release(epoch), epoch),
      'ask-commit-index': ({ request }) =>
        tasks.run('readIndex', () => requests.askCommitIndex(request), request),
    };
  }
}
