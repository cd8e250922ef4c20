import { FlowRecord, FlowTable, OperationWriter } from '@raftwall/flow-table';
import { RaftNode, type StateMachine, type Transport } from 'raft-ts';
import { ReplicatorCounters } from '../src/base/metrics.ts';
import type { Activity, Consensus, Logger, Outcome, VrrpState } from '../src/base/ports.ts';
import { Checkpointer } from '../src/cluster/log/checkpointer.ts';
import { ClusterState } from '../src/cluster/log/cluster-state.ts';
import { RaftConsensus } from '../src/cluster/log/raft-consensus.ts';
import { ReplicatedStateMachine } from '../src/cluster/log/state-machine.ts';
import { problem } from '../src/health/registry/problems.ts';
import { MoveBlockers } from '../src/moves/runner/move-blockers.ts';
import { TrafficJudge } from '../src/moves/runner/traffic-judge.ts';
import { Admin, type AdminSources } from '../src/operator/admin.ts';
import { HealthWatch } from '../src/operator/status/health-watch.ts';
import { defaultSetup } from '../src/replication/data-thread/setup.ts';
import { isReplied } from '../src/replication/flows/tcp-tracking.ts';
import type { GroupPorts } from '../src/wiring/dependencies.ts';
import { Replicator, Witness } from '../src/wiring/node/replicator.ts';
import { isSynthetic } from './conntrack-model.ts';
import type { VrrpInstance } from './keepalived-model.ts';
import { CountingModel } from './moves/counting-model.ts';
import { SimArrivalQueue } from './sim-arrival-queue.ts';
import { SimConnections } from './sim-connections.ts';
import { simDisk } from './sim-disk.ts';
import type { Host, StoredRows } from './sim-host.ts';
import { SimKernel } from './sim-kernel.ts';
import { SimProcess } from './sim-process.ts';
import { SimReplyQueue } from './sim-reply-queue.ts';
import { simThread } from './sim-thread.ts';
import { numberOf, raftOptionsOf, replicatorOptionsOf } from './site-plan.ts';

/** Between the wall clocks of two neighbours. */
const clockSkewMs = 100;

/** The follower trusts the VIPs over the FIFO after so long. */
const settleMs = 500;
const lostLineChance = 0.05;

/** One run of raftwalld: the real Raft node and the real replicator, wired as the daemon wires them. */
export class SimDaemon {
  readonly process: SimProcess;
  readonly kernel: SimKernel;
  readonly table: FlowTable;
  readonly state: ClusterState;
  readonly member: Replicator | Witness;
  readonly admin: Admin;
  /** Both are null unless the site is watched. */
  readonly connections: SimConnections | null;
  /** null unless the site is guarded. */
  readonly counters: CountingModel | null;
  readonly moveBlockers: MoveBlockers;
  watch: HealthWatch | null = null;
  /** null until it has started. */
  consensus: Consensus | null = null;
  isExiting = false;
  /** In any group, as its routing daemon is told. */
  isReady = false;
  /** The log as the activity follows it. */
  #followed: Consensus | null = null;
  readonly #onLeadership: (() => void)[] = [];
  readonly #host: Host;
  readonly #logger: Logger;
  readonly #checkpointer: Checkpointer;
  #machine: ReplicatedStateMachine | null = null;
  #onAddresses: () => void = () => {};
  readonly #followers: { onVip(isAdded: boolean): void; onState(): void }[] = [];

  constructor(host: Host) {
    const { world, plan, disk, conntrack, observer } = host;
    const { clock, random } = world;
    this.#host = host;
    this.process = new SimProcess(clock);
    this.#logger = loggerOf(host);
    this.moveBlockers = new MoveBlockers(this.process);
    this.counters = plan.isGuarded ? new CountingModel(host, this.process) : null;
    this.kernel = new SimKernel({
      conntrack,
      clock: this.process,
      random,
      eventStallMs: host.plan.eventStallMs,
      dumpMs: () => plan.dumpMs * random.between(0.5, 1),
      onCreated: (flow) => {
        if (!isSynthetic(flow)) world.trace?.(host.id, `raftwalld creates #${flow.mark}`);
        observer.onCreated?.(host, flow);
      },
      onDeleted: (entry) => observer.onDeleted(host, entry),
      onEvent: (flow) => {
        if (isReplied(flow)) host.reported.add(flow.mark);
      },
    });
    this.table = new FlowTable({}, { nowMs: () => clock.nowMs() });
    const saved = disk.checkpoint;
    const indexes = [...(saved?.indexes ?? [])];
    if (saved !== null)
      this.table.apply(saved.flows, (slot) => this.table.setLocalIndex(slot, indexes.shift()!));
    this.state = saved === null ? new ClusterState() : ClusterState.decode(saved.meta);
    this.member = this.#makeMember(saved?.index ?? 0);
    this.member.events.onEvent(({ kind, message }) => {
      if (kind === 'ready') this.isReady = message === 'ready';
    });
    this.connections = plan.isWatched ? this.#makeConnections() : null;
    const adminOptions = { vrrpMode: plan.mode, transferTimeoutMs: 10_000 };
    this.admin = new Admin(adminOptions, this.member, undefined, undefined, this.#healthSources());
    const options = { lookIntervalMs: 1_000, logBytesMax: 1 << 20, intervalMsMax: 3_000 };
    this.#checkpointer = new Checkpointer(options, saved?.index ?? 0, {
      store: {
        write: async (position) => {
          disk.checkpoint = { ...position, ...this.#pack() };
        },
        restart: async () => {
          disk.checkpoint = null;
        },
      },
      clock: this.process,
      logger: this.#logger,
      onFailure: (error) => this.#onStorageFailure(error),
    });
  }

  async start(): Promise<void> {
    const { world, plan, disk, observer } = this.#host;
    const { member, state, table } = this;
    const machine = new ReplicatedStateMachine(disk.checkpoint ?? { index: 0, term: 0 }, {
      state,
      table,
      checkpoint: this.#checkpointer,
      counters: member.dependencies.counters,
      listener: member,
    });
    this.#machine = machine;
    const raft = await RaftNode.open<Outcome>(raftOptionsOf(plan, this.#host.id, disk.joins), {
      store: disk.log,
      committed: disk.stamp?.applied ?? null,
      snapshots: disk.snapshots,
      transport: this.connections?.transport ?? this.#transport(),
      stateMachine: this.#observed(machine),
      clock: this.process,
      random: () => world.random.next(),
    });
    raft.on('applied', (index) => member.onApplied(index));
    member.onApplied(raft.status().appliedIndex);
    raft.on('storageFailed', (error) => this.#onStorageFailure(error));
    raft.on('failed', (error) => world.fail(error));
    const consensus = new RaftConsensus(raft, { clusterId: 'sim', snapshots: disk.snapshots });
    observer.onStart(this.#host, consensus);
    this.#followed = consensus;
    consensus.onChange(() => {
      for (const listener of this.#onLeadership) listener();
    });
    await member.start(consensus);
    this.consensus = consensus;
    this.#checkpointer.start({
      position: () => machine.position(),
      appliedBytes: () => machine.appliedBytes,
      compact: (index) => raft.compact(index),
    });
    if (plan.isWatched) this.#startWatch();
  }

  /** SIGTERM, or the exit after a failure. */
  async terminate(hasFailed = false): Promise<void> {
    if (this.isExiting) return;
    this.isExiting = true;
    this.isReady = false;
    this.watch?.mute();
    if (!hasFailed) this.watch?.announce('stop');
    await this.admin.moves.stop();
    this.watch?.stop();
    await this.#checkpointer.stop();
    this.member.stop();
    for (const instance of this.#host.instances) resetUnlessMaster(instance);
    this.#host.killDaemon();
  }

  /** keepalived has added or removed the VIP of a group. */
  onVip(group: number): void {
    const { hasVip } = this.#host.instances[group]!;
    this.process.setTimer(this.#host.world.random.between(0, 2), () => {
      this.#followers[group]?.onVip(hasVip);
      this.#onAddresses();
    });
  }

  /** keepalived has written a line into the FIFO. */
  onState(group: number): void {
    const { world, plan } = this.#host;
    // Only these lines show that a FAULT begins or ends, so the health depends on them.
    const states = [this.#host.instances[group]!.state, this.member.groups[group]!.activity.state];
    const isNeeded = plan.isWatched && states.includes('FAULT');
    if (plan.hasSlowFifo && !isNeeded && world.random.chance(lostLineChance)) return;
    const delayMs = plan.hasSlowFifo ? world.random.between(2, 80) : 2;
    this.process.setTimer(delayMs, () => this.#followers[group]?.onState());
  }

  #makeConnections(): SimConnections {
    const { id, world, memberPorts } = this.#host;
    return new SimConnections(id, {
      process: this.process,
      setTimer: (delayMs, callback) => world.clock.setTimer(delayMs, callback),
      ports: memberPorts,
      network: this.#transport(),
      note: () => this.admin.board.note(),
      onNote: (peer, note) => this.watch && this.admin.board.onNote(peer, note),
    });
  }

  /** Of the daemon's checks of its host, only that for a running keepalived has a model. */
  #healthSources(): AdminSources | undefined {
    const { connections } = this;
    const host = this.#host;
    if (connections === null) return undefined;
    const stopped = problem('keepalived-stopped', host.id, 'keepalived is not running.');
    return {
      contactOf: (peer) => connections.contactOf(peer),
      problems: () => (host.keepalived === null ? [stopped] : []),
      ...(this.counters && this.#guardSources(this.counters)),
    };
  }

  #guardSources(kernel: CountingModel): Partial<AdminSources> {
    const judge = new TrafficJudge({ member: this.member, kernel, mover: () => 'vrrp' });
    return {
      moveBlockers: this.moveBlockers,
      comparison: {
        problems: this.#host.differences,
        digest: undefined,
        onStatus: () => {},
        compareNow: async () => {},
        hasCompared: () => true,
      },
      judge,
    };
  }

  #startWatch(): void {
    this.watch = new HealthWatch({
      node: this.member,
      board: this.admin.board,
      logger: this.#logger,
      poll: () => this.admin.moves.check(),
      sendNote: () => this.connections?.sendNote(),
    });
    this.watch.start();
  }

  #makeMember(appliedIndex: number): Replicator | Witness {
    const host = this.#host;
    const { random, entropy } = host.world;
    const options = replicatorOptionsOf(host.plan, host.id, `boot ${host.boots}`);
    const common = {
      clock: this.process,
      logger: this.#logger,
      counters: new ReplicatorCounters(),
      state: this.state,
      table: this.table,
      hostFacts: async () => ({ wallClockMs: 0, facts: {} }),
      newId: () =>
        entropy
          .integer(0, 2 ** 32)
          .toString(16)
          .padStart(16, '0'),
    };
    if (host.isWitness) return new Witness(options, appliedIndex, common);
    const ports = host.instances.map((instance) => this.#portsOf(instance));
    if (host.plan.mode === null) ports.push(this.#leaderPorts());
    const dataPorts = {
      clock: this.process,
      wallClockMs: () => Date.UTC(2026, 0) + host.world.nowMs + numberOf(host.id) * clockSkewMs,
      sendToPeer: (to: string, bytes: Uint8Array) => this.#followed?.sendDirect(to, bytes) ?? false,
      kernel: this.kernel,
      replyQueue: host.plan.isSync ? new SimReplyQueue(host, this.process) : null,
      arrivalQueue: host.plan.routes?.isAsymmetric ? new SimArrivalQueue(host, this.process) : null,
    };
    return new Replicator(options, appliedIndex, {
      ...common,
      kernel: this.kernel,
      wallClockMs: dataPorts.wallClockMs,
      disk: simDisk(host, this.process, {
        wallMs: () => dataPorts.wallClockMs() + host.clockJumpMs,
        applied: () => ({ index: this.#machine!.appliedIndex, term: this.#machine!.appliedTerm }),
      }),
      steeringKernel: host.plan.routes?.isSteered ? host.steering.open() : null,
      dataChannel: simThread(dataPorts, random, {
        cacheSizes: host.plan.cacheSizes ?? defaultSetup.cacheSizes,
        random: () => entropy.next(),
      }),
      ...(host.plan.paths && {
        openNetwork: () => ({ network: host.paths.open(), store: host.paths.store() }),
      }),
      portsOf: (group) => ports[options.groups.findIndex(({ name }) => name === group)]!,
      addresses: {
        current: () => host.addresses(),
        interfaces: () => new Map(),
        creationTimes: () => host.vipTimes,
        onChange: (listener) => {
          this.#onAddresses = listener;
        },
      },
      ...(host.plan.isGuarded && { moveBlockers: this.moveBlockers }),
      errnoName: String,
      programOf: () => null,
    });
  }

  /** As `LeaderActivity` and `PrivateReadiness` do. */
  #leaderPorts(): GroupPorts {
    const isLeader = (): boolean => this.#followed?.status().role === 'leader';
    const activity: Activity = {
      get state() {
        return isLeader() ? 'MASTER' : 'BACKUP';
      },
      get mastering() {
        return isLeader();
      },
      onChange: (listener) => {
        this.#onLeadership.push(listener);
      },
    };
    return { activity, readinessSink: { value: 0, set: () => {}, renew: () => {} } };
  }

  /** As `VrrpFollower` and `TrackFileReadiness` do. */
  #portsOf(instance: VrrpInstance): GroupPorts {
    const listeners: (() => void)[] = [];
    const activity = {
      state: (instance.hasVip ? 'MASTER' : 'BACKUP') as VrrpState,
      mastering: instance.hasVip,
      advertIntervalMs: instance.options.advertMs,
      failbackDelayMs: this.#host.plan.paths?.failbackDelayMs ?? 0,
      get priority() {
        return instance.readyPriority;
      },
      onChange: (listener: () => void) => void listeners.push(listener),
    } satisfies Activity;
    const update = (state: VrrpState, hasVip = instance.hasVip): void => {
      const mastering = hasVip || state === 'MASTER';
      if (state === activity.state && mastering === activity.mastering) return;
      Object.assign(activity, { state, mastering });
      for (const listener of listeners) listener();
    };
    const byVip = (otherwise: VrrpState): VrrpState => (instance.hasVip ? 'MASTER' : otherwise);
    const onState = (): void =>
      update(byVip(instance.state === 'MASTER' ? 'BACKUP' : instance.state));
    const onVip = (isAdded: boolean): void => {
      // The kernel reports an address also if it is gone again by now.
      if (isAdded) update(activity.state, true);
      update(activity.state);
      this.process.setTimer(settleMs, onState);
    };
    this.#followers.push({ onVip, onState });
    resetUnlessMaster(instance);
    const readinessSink = {
      set: (value: 0 | 1 | 2): void => {
        if (!this.process.isAlive) return;
        this.#host.world.trace?.(instance.options.name, `track file is ${value}`);
        instance.setTrackValue(value);
      },
      renew: (ageMs = 0): void => {
        const renewedAtMs = this.process.nowMs() - ageMs;
        if (ageMs > 0 && renewedAtMs < instance.renewedAtMs)
          this.#host.world.trace?.(instance.options.name, 'track file is old');
        instance.renewedAtMs = renewedAtMs;
      },
      get value() {
        return instance.trackValue;
      },
    };
    return { activity, readinessSink };
  }

  #transport(): Transport {
    const { process } = this;
    const transport = this.#host.network.transport(this.#host.id, '');
    return {
      ...transport,
      start: (receive, onSnapshot) =>
        transport.start(
          (message) => process.deliver(() => receive(message)),
          (message, answer) => process.deliver(() => onSnapshot!(message, answer)),
        ),
      takesDirect: (peer) => transport.isReachable(peer),
      send: (message) => {
        // Heartbeats take the spare link too.
        const isLost =
          this.#host.deadLinks.has(message.to) && !message.kind.startsWith('heartbeat');
        if (process.isAlive && !isLost) transport.send(message);
      },
    };
  }

  #observed(machine: ReplicatedStateMachine): StateMachine<Outcome> {
    const { world, observer } = this.#host;
    const [host, startMs] = [this.#host, world.nowMs];
    return {
      get appliedIndex() {
        return machine.appliedIndex;
      },
      get appliedConfig() {
        return machine.appliedConfig;
      },
      apply: (entries) => {
        const outcomes = machine.apply(entries);
        observer.onApplied(host, entries, outcomes);
        return outcomes;
      },
      async *snapshot() {
        const read = async (): Promise<Uint8Array[]> => {
          const pieces: Uint8Array[] = [];
          for await (const piece of machine.snapshot()) pieces.push(piece.slice());
          return pieces;
        };
        yield* await world.inRealTime(read());
      },
      restore: (meta, content) => {
        world.coverage.add('snapshot installed');
        host.conntrack.lateStartMs = startMs;
        return world.inRealTime(machine.restore(meta, content));
      },
    };
  }

  #pack(): StoredRows {
    const indexes: number[] = [];
    const [writer, flow] = [new OperationWriter(), new FlowRecord()];
    this.table.forEachPage(0, Number.MAX_SAFE_INTEGER, (slot) => {
      this.table.read(slot, flow);
      writer.create(flow);
      indexes.push(this.table.localIndex(slot));
    });
    return { flows: writer.finish(), indexes };
  }

  #onStorageFailure(error: Error): void {
    this.member.fail(`this member has stopped: ${error.message}`);
    void this.terminate(true);
  }
}

/** At the daemon's start and exit. */
function resetUnlessMaster(instance: VrrpInstance): void {
  if (instance.hasVip && !instance.options.isGated) return;
  instance.setTrackValue(0);
  if (!instance.options.isGated) instance.renewedAtMs = Number.NEGATIVE_INFINITY;
}

function loggerOf({ world, id }: Host): Logger {
  const log = (details: object, message: string): void => {
    const plain = (_: string, value: unknown): unknown =>
      value instanceof Error ? value.message : value;
    world.trace?.(id, `log: ${message} ${JSON.stringify(details, plain)}`);
  };
  return { info: log, warn: log, error: log };
}
