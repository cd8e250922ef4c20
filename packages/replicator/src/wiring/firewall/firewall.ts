import { isDeepStrictEqual } from 'node:util';
import { FlowCodecError, type FlowFields } from '@raftwall/flow-table';
import { CommandFormatError } from '../../base/errors.ts';
import { countBy } from '../../base/metrics.ts';
import { type ReplicatorOptions, replicationDefaults } from '../../base/options.ts';
import { Turns } from '../../base/tasks.ts';
import {
  decodePeerMessage,
  type PeerMessage,
  PeerMessageKind,
} from '../../cluster/calls/messages.ts';
import type { BatchCommand } from '../../cluster/log/command.ts';
import { addressRoles } from '../../cluster/members/address-roles.ts';
import { Sleep } from '../../cluster/members/sleep.ts';
import { policyOf } from '../../cluster/role/modes/policies.ts';
import type { ForwardingFault } from '../../cluster/role/not-ready.ts';
import { activeOf, isCapturing } from '../../cluster/role/state.ts';
import { serveExplain } from '../../health/coverage/explain-answers.ts';
import { ProbeBudget } from '../../health/path-checks/probe-budget.ts';
import type { ProofParts } from '../../health/proof/parts.ts';
import { AsymmetryProbe } from '../../health/traffic/asymmetry-probe.ts';
import { PacketMeter } from '../../health/traffic/packet-meter.ts';
import { UnrepliedCandidates } from '../../health/traffic/unreplied-candidates.ts';
import { FailoverHook } from '../../moves/failover-hook.ts';
import { RouteAnnouncer } from '../../moves/route-announcer.ts';
import { DataThreadClient, localChannel } from '../../replication/data-thread/client.ts';
import type { DataChannel } from '../../replication/data-thread/messages/channel.ts';
import { isDataMessage } from '../../replication/data-thread/messages/peer-message.ts';
import { ForeignDeletes } from '../../replication/ended/foreign-deletes.ts';
import { ReplicationRules } from '../../replication/flows/replication-rules.ts';
import { HooksWatch } from '../../replication/kernel/hooks-watch.ts';
import { Restore } from '../../replication/restore/restore.ts';
import type { SteeringKernel } from '../../replication/steering/port.ts';
import { leaveSteering, Steering } from '../../replication/steering/steering.ts';
import { UnprotectedFlows } from '../../replication/sync-mode/unprotected-flows.ts';
import type { ReplicatorDependencies } from '../dependencies.ts';
import type { FirewallContext } from '../group/group-parts.ts';
import { TrafficGroup } from '../group/traffic-group.ts';
import { DataThreadLink } from './data-thread-link.ts';
import { EventDispatch } from './event-dispatch.ts';
import { OwnAddresses } from './own-addresses.ts';
import { Predecessor } from './predecessor.ts';
import { makeProofParts } from './proof-parts.ts';

type OwnParts =
  | 'rounds'
  | 'kernel'
  | 'dataThread'
  | 'publish'
  | 'needsLog'
  | 'sleep'
  | 'commitsRarely'
  | 'hasUnreported'
  | 'hooksWatch'
  | 'foreignDeletes'
  | 'rules'
  | 'sync'
  | 'steering'
  | 'allVips'
  | 'floating'
  | 'probeBudget'
  | 'unreplied'
  | 'proofFailure'
  | 'restorePhase'
  | 'isMasterBeside';

/** The part of a node that a witness lacks: the kernel, its addresses, and the traffic groups. */
export class Firewall {
  options: ReplicatorOptions;
  readonly context: FirewallContext;
  /** In the order of the configuration. */
  readonly groups: readonly TrafficGroup[];
  readonly ownAddresses: OwnAddresses;
  readonly meter: PacketMeter;
  readonly asymmetry: AsymmetryProbe;
  readonly proof: ProofParts;
  /** null without a routing daemon. */
  readonly routes: RouteAnnouncer | null;
  /** null without the section `failover`. */
  readonly hook: FailoverHook | null;
  readonly link: DataThreadLink;
  /** null without a disk. */
  readonly restore: Restore | null;
  /** For each group. */
  readonly #predecessors: readonly Predecessor[];
  #addresses: ReadonlySet<string>;
  #steering: Steering | null = null;
  #partialVips = '';
  /** What the address roles were last made from, apart from the other members' announcements. */
  #rolesMadeFrom: readonly unknown[] = [];

  constructor(
    options: ReplicatorOptions,
    shared: Omit<FirewallContext, OwnParts> &
      ReplicatorDependencies & { readonly dataChannel?: DataChannel },
  ) {
    const { replication = replicationDefaults } = options;
    const groupOf = (flow: FlowFields): TrafficGroup | undefined => this.groupOfFlow(flow);
    const dataThread = new DataThreadClient(shared.dataChannel ?? localChannel(shared));
    const kernel = dataThread.kernelOver(shared.kernel);
    const context: FirewallContext = {
      isMasterBeside: (name: string): boolean =>
        this.groups.some((it) => it.name !== name && it.activity.mastering),
      ...shared,
      rules: new ReplicationRules(replication),
      sync: new UnprotectedFlows({ ...shared, kernel }),
      rounds: new Turns(),
      steering: () => this.#steering,
      allVips: () => this.options.domain.virtualAddresses,
      floating: () => this.ownAddresses.current.floating,
      probeBudget: new ProbeBudget(),
      unreplied: new UnrepliedCandidates((flow) => this.asymmetry.isCandidate(flow)),
      proofFailure: () => this.proof.answers.lastingFailure,
      restorePhase: () => this.restore?.phase ?? 'none',
      ...{
        dataThread,
        kernel,
        publish: () => this.link.publish(),
        needsLog: () => this.link.needsLog,
      },
      commitsRarely: () => this.link.commitsRarely,
      hasUnreported: () => this.link.hasUnreported,
      hooksWatch: new HooksWatch(options.hooks, { ...shared, kernel }),
      foreignDeletes: new ForeignDeletes(shared),
      sleep: new Sleep(options.node, {
        ...shared,
        isSteady: () =>
          this.isReady && this.#steering === null && !policyOf(options.vrrpMode).followsLeader,
        onChange: () => this.groups[0]!.beacons.send(),
      }),
    };
    const groups = options.groups.map((group) => new TrafficGroup(group, options, context));
    this.options = options;
    this.context = context;
    this.groups = groups;
    this.#predecessors = groups.map(() => new Predecessor());
    this.#steering = this.#makeSteering(shared.steeringKernel ?? null);
    const virtualAddresses = context.allVips;
    this.link = new DataThreadLink(options, context, groups);
    this.restore = shared.disk ? new Restore(options, context, shared.disk, groups) : null;
    this.#addresses = new Set(shared.addresses.current());
    const isMastering = (): boolean => groups.some(({ activity }) => activity.mastering);
    const { movesVips } = policyOf(options.vrrpMode);
    const manager = shared.failoverManager;
    this.hook = manager
      ? new FailoverHook(options.node, {
          ...context,
          manager,
          group: groups[0]!,
          virtualAddresses,
        })
      : null;
    const hasVips = (): boolean => this.hook?.hasVips ?? (movesVips && isMastering());
    const lacksMaster = ({ name, role }: TrafficGroup): boolean =>
      role.name === 'starting' || role.name === 'syncing' || context.state.group(name).released;
    const awaitsMaster = (): boolean => movesVips && groups.every(lacksMaster);
    this.meter = new PacketMeter({ ...context, hasVips, awaitsMaster });
    this.asymmetry = this.#makeAsymmetryProbe();
    this.proof = makeProofParts(options, context, groups, () => this.meter.forwards);
    this.ownAddresses = new OwnAddresses(
      { node: options.node, virtualAddresses },
      { ...shared, isMastering },
    );
    this.routes = this.#makeRoutes();
    const active = (): TrafficGroup[] => groups.filter(({ role }) => isCapturing(role));
    serveExplain({
      ...context,
      activeGroups: () => active().map(({ parts }) => parts.census),
      seenIn: (entry) => groupOf(entry)?.parts.carried.seenIn(entry) ?? 0,
      pathFindings: (flows) => {
        const byGroup = groups.map(({ pathChecks }) => pathChecks?.flowFindings());
        return flows.map((it) => byGroup[context.selectors.indexOf(it)]?.of(it) ?? null);
      },
    });
  }

  /** It could take over every group that has an active node, or that it is in sync with. */
  get isReady(): boolean {
    const isUnserved = ({ name, applier }: TrafficGroup): boolean =>
      applier.mode === 'blocked' && this.context.state.group(name).released;
    const { groups } = this;
    return groups.some((it) => it.isReady) && groups.every((it) => it.isReady || isUnserved(it));
  }

  async start(): Promise<void> {
    const { addresses, consensus } = this.context;
    this.#onAddresses();
    addresses.onChange(() => this.#onAddresses());
    const { groups, asymmetry } = this;
    if (this.restore !== null) await this.restore.load();
    await this.link.start(new EventDispatch({ ...this.context, ...this.proof, groups, asymmetry }));
    this.restore?.start();
    for (const group of this.groups) group.start();
    // The loser of a close VRRP election may have the VIPs only between two polls.
    for (const { activity } of groups) activity.onChange(() => this.meter.check());
    this.#steering?.start();
    consensus.onChange(this.context.sleep.wake);
    consensus.onDirect((message) => this.#onDirect(message));
  }

  stop(): void {
    this.link.stop();
    this.context.sleep.stop();
    this.restore?.stamps.stop();
    this.restore?.saved.stop();
    this.#steering?.stop();
    this.context.sync.stop();
    this.proof.prover.stop();
    for (const group of this.groups) group.stop();
  }

  check(): void {
    this.#checkAddresses();
    for (const group of this.groups) {
      group.pathChecks?.check();
      group.dispatch({ kind: 'poll' });
    }
    this.link.publish();
    this.context.hooksWatch.check();
    this.restore?.check();
    this.meter.check();
    this.asymmetry.check();
    this.routes?.check();
    this.hook?.check();
    if (this.#steering === null) leaveSteering(this.options.node, this.context);
    this.proof.answers.check();
    this.proof.prover.check();
  }

  /** Takes the filter, the replication rules and the VIPs of these options. */
  reconfigure(options: ReplicatorOptions): void {
    const { dataThread, rules, sync, wake } = this.context;
    const differs = (key: keyof ReplicatorOptions): boolean =>
      !isDeepStrictEqual(this.options[key], options[key]);
    // The deferral of deletes selects no flows.
    const { destroyHoldMs } = options.capture;
    const isOtherFilter = !isDeepStrictEqual(
      { ...this.options.capture, destroyHoldMs },
      options.capture,
    );
    const isWider =
      differs('domain') || isOtherFilter || (differs('replication') && rules.skipsFlows);
    if (isWider || differs('replication')) sync.onRulesChanged();
    this.options = options;
    rules.replace(options.replication ?? replicationDefaults);
    dataThread.post({ kind: 'options', options });
    for (const group of this.groups) group.reconfigure(options, isWider);
    this.ownAddresses.check();
    wake();
  }

  /** Steers on other interfaces from now on, or not at all. The kernel keeps its rules meanwhile, as in a restart. */
  setSteering(kernel: SteeringKernel | null): void {
    this.#steering?.stop();
    this.#steering = this.#makeSteering(kernel);
    if (this.groups.some(({ state }) => state.isDrained)) this.#steering?.withdraw('drain');
    this.#steering?.start();
    this.context.wake();
  }

  /** The log has accepted a batch. */
  onBatch(command: BatchCommand, index: number): void {
    this.link.onBatch(command, index);
    if (!this.link.commitsRarely) this.context.sleep.wake();
    this.restore?.stamps.noteFlows();
  }

  /** The members or their addresses may have changed. */
  onMembers(): void {
    this.#rolesMadeFrom = [];
    this.#checkAddresses();
  }

  /** @param partialVips The VIPs that only some firewalls have in keepalived.conf. */
  onComparison(forwardingLack: string | null, partialVips: readonly string[]): void {
    this.context.hooksWatch.forwardingLack = forwardingLack;
    this.context.wake();
    if (partialVips.join() === this.#partialVips) return;
    this.#partialVips = partialVips.join();
    for (const { domain, isActive, parts } of this.groups) {
      domain.setPartialVips(partialVips);
      // A resync counts the coverage again.
      if (isActive) parts.schedule.request('addresses');
    }
  }

  groupOfRow(slot: number): TrafficGroup | undefined {
    return this.groups[this.context.selectors.indexOfRow(this.context.table, slot)];
  }

  groupOfFlow(flow: FlowFields): TrafficGroup | undefined {
    return this.groups[this.context.selectors.indexOf(flow)];
  }

  #makeSteering(kernel: SteeringKernel | null): Steering | null {
    const { context } = this;
    return (
      kernel &&
      new Steering(this.options, {
        ...context,
        kernel,
        isReady: () => this.isReady,
        isCaughtUp: () => context.appliedIndex() >= context.replayedUntil(),
        fault: (wasReady) => this.#forwardingFault(wasReady),
      })
    );
  }

  /** A node that starts is disqualified until it has checked its kernel, which is no fault. */
  #forwardingFault(wasReady: boolean): ForwardingFault | null {
    const { routeSink, consensus } = this.context;
    const [router] = routeSink?.status.missingRouters ?? [];
    if (router !== undefined)
      return { reason: 'no-route', text: `it has no route to the router ${router}` };
    if (consensus.isGuest) return { reason: 'storage', text: 'its storage has failed' };
    if (!wasReady) return null;
    const disqualified = this.groups.find((it) => it.isDisqualified && !it.state.isDrained);
    if (disqualified !== undefined) return disqualified.notReady;
    const text = this.context.sharedStateLack?.(true);
    return text ? { reason: 'shared-state', text } : null;
  }

  #makeAsymmetryProbe(): AsymmetryProbe {
    const { context, groups, options } = this;
    const { state } = context;
    const isSteady = ({ role, activity }: TrafficGroup): boolean =>
      role.name === (activity.mastering ? 'active' : 'standby');
    // With `asymmetric`, only a flow outside all groups can fail.
    const isHandled = options.replication?.asymmetric ?? false;
    const hasGroup = (flow: FlowFields): boolean => this.groupOfFlow(flow) !== undefined;
    const asks = (): boolean =>
      options.applier.writesKernel && (!isHandled || groups.length > 1) && !this.#steering;
    return new AsymmetryProbe(
      { node: options.node, asks },
      {
        ...context,
        isCandidate: (flow) => {
          if (isHandled && asks() && hasGroup(flow)) return false;
          const { domain } = this.groupOfFlow(flow) ?? groups[0]!;
          return domain.reasonAgainst(flow) === null && domain.isForwarded(flow);
        },
        hasGroup,
        epochs: () =>
          groups.every(isSteady)
            ? groups.reduce((sum, { name }) => sum + state.group(name).epoch, 0)
            : null,
        activeOf: (flow) => this.groupOfFlow(flow)?.dataSettings.active ?? null,
        isStandby: () => groups.some(({ role }) => role.name === 'standby'),
        forwards: () => this.meter.forwards,
        capacity: () => groups[0]!.parts.room.capacity,
      },
    );
  }

  #makeRoutes(): RouteAnnouncer | null {
    const { options, context, groups } = this;
    const { routeSink } = context;
    if (!routeSink) return null;
    const facts = () => ({
      isReady: this.isReady,
      isDisqualified: groups.some(({ isDisqualified }) => isDisqualified),
      isMaster: groups[0]!.activity.mastering,
    });

    return new RouteAnnouncer(
      { ...options.activity, movesVips: policyOf(options.vrrpMode).movesVips },
      { ...context, routeSink, facts },
    );
  }

  #onDirect(bytes: Uint8Array): void {
    try {
      const message = decodePeerMessage(bytes);
      if (isDataMessage(bytes))
        this.context.dataThread.post({ kind: 'peer', bytes: new Uint8Array(bytes) });
      else if (message === null) this.context.counters.earlyCopiesSkipped += 1;
      else this.#onPeerMessage(message);
    } catch (error) {
      // A newer release may send what this one cannot read. The log brings the flows anyway.
      if (!(error instanceof CommandFormatError || error instanceof FlowCodecError)) throw error;
      this.context.counters.earlyCopiesSkipped += 1;
    }
  }

  #onPeerMessage(message: PeerMessage): void {
    const group = this.groups.find(({ name }) => name === message.group);
    // A packet that waits for it passes at its deadline, and a sample is requested again.
    const onError = (): void => countBy(this.context.counters.retries, 'query');
    if (message.kind === PeerMessageKind.report) group?.parts.forwarders.onReport(message);
    if (message.kind === PeerMessageKind.beacon) {
      group?.onBeacon(message);
      this.context.sleep.onBeacon(message.node, message.sequence);
    } else if (message.kind === PeerMessageKind.pathChecks) group?.pathChecks?.onMessage(message);
    else if (message.kind === PeerMessageKind.ownerChanges)
      group?.parts.ownerChanges.onMessage(message).catch(onError);
    else if (
      message.kind === PeerMessageKind.kernelQuery ||
      message.kind === PeerMessageKind.kernelAnswer
    )
      this.restore?.poll.onMessage(message);
    else if (message.kind === PeerMessageKind.proofAnswer) this.proof.prover.onAnswer(message);
    else if (message.kind === PeerMessageKind.proofRequest)
      this.proof.answers.onRequest(message).catch(onError);
    else if (message.kind === PeerMessageKind.sampleRequest)
      this.asymmetry.onRequest(message).catch(onError);
    else if (message.kind === PeerMessageKind.sample)
      this.asymmetry.onSample(message).catch(onError);
  }

  #onAddresses(): void {
    const { addresses, kernel, allVips, wake } = this.context;
    const before = this.#addresses;
    this.#addresses = new Set(addresses.current());
    const lost = [...before].filter((address) => !this.#addresses.has(address));
    // The traffic may move. Its last events must be in the log before the next activation.
    if (lost.length > 0) kernel.hurry();
    // A VIP of no group concerns all groups.
    const isSharedVip = (address: string): boolean =>
      allVips().includes(address) && !this.groups.some((it) => it.virtualAddresses.has(address));
    const added = [...this.#addresses].filter((address) => !before.has(address));
    for (const group of this.groups) {
      const { virtualAddresses, parts } = group;
      if (parts.tenure.isRunning) parts.tenure.check();
      if (lost.some((it) => virtualAddresses.has(it))) parts.capture.destroys.onVip(false);
      if (added.some((it) => virtualAddresses.has(it))) group.onVipAdded();
      const hasLostVip = lost.some((it) => virtualAddresses.has(it) || isSharedVip(it));
      parts.capture.onAddressesLost(lost, hasLostVip);
    }
    this.ownAddresses.check();
    this.#checkAddresses();
    wake();
  }

  #checkAddresses(): void {
    const { clock, state } = this.context;
    if (this.ownAddresses.isSettling) this.ownAddresses.check();
    const own = this.ownAddresses.current;
    // By then keepalived has added every VIP.
    const activeBeforeMs = clock.nowMs() - this.options.activity.handoverMs;
    const hasTakenOver = this.groups.map(
      ({ role }) => isCapturing(role) && role.sinceMs <= activeBeforeMs,
    );
    const others = state.members().filter(({ id }) => id !== this.options.node);
    const predecessors = this.groups.map(({ name }, at) => {
      const active = others.find(({ id }) => id === activeOf(state.group(name)));
      return this.#predecessors[at]!.check(own, active, clock.nowMs());
    });
    const inputs = [own, ...hasTakenOver, ...predecessors];
    if (inputs.every((input, at) => input === this.#rolesMadeFrom[at])) return;
    this.#rolesMadeFrom = inputs;
    for (const [at, group] of this.groups.entries()) {
      const roles = addressRoles(own, others, hasTakenOver[at]!, predecessors[at]!);
      this.context.dataThread.post({ kind: 'addresses', group: at, roles });
      group.setAddressRoles(roles);
    }
  }
}
