import { join } from 'node:path';
import { AdminApi, ChartHistory, LoopShare, NodeRegistry } from '@raftwall/admin-api';
import { dashboardFiles } from '@raftwall/dashboard';
import { type Checkpoint, FlowTable } from '@raftwall/flow-table';
import { errnoName, kernelIncarnation, limitTcpSegments } from '@raftwall/netlink';
import {
  Admin,
  Checkpointer,
  ClusterState,
  type FlowProbe,
  HealthWatch,
  type LocalDisk,
  type Outcome,
  PeerDocuments,
  RaftConsensus,
  ReplicatedStateMachine,
  Replicator,
  ReplicatorCounters,
  TokenLog,
  Witness,
} from '@raftwall/replicator';
import { RaftNode, SegmentLogStore, SystemClock, TcpTransport } from 'raft-ts';
import { BugReport } from './checks/bug-report.ts';
import { ConfigDrift } from './checks/config-drift.ts';
import { FindingWatch } from './checks/finding-watch.ts';
import { readFirewallFacts, readWitnessFacts } from './checks/host-facts.ts';
import { HostHealth } from './checks/host-health.ts';
import { JoinGate } from './checks/join-gate.ts';
import { RefusedPeers } from './checks/refused-peers.ts';
import { Trial } from './checks/trial.ts';
import { UdpProbe, udpProbeDefaults } from './checks/udp-probe.ts';
import { MemberComparison } from './compare/member-comparison.ts';
import { zoneOfPeer } from './config/listen-address.ts';
import { checkOwner, readTokensText } from './config/named-files.ts';
import type { DaemonConfig } from './config/options.ts';
import { writtenConfig } from './config/written-config.ts';
import { type Host, joinHost } from './host/host.ts';
import { ContinuousChecks } from './host-checks/continuous-checks.ts';
import { thisHost } from './host-checks/host.ts';
import { programOf } from './kernel/port-owner.ts';
import {
  adminApiOptions,
  adminOptions,
  backupAddresses,
  checkpointerOptions,
  raftOptions,
  replicatorOptions,
  segmentLogOptions,
  snapshotOptions,
  transportOptions,
  witnessOptions,
} from './part-options.ts';
import { ownAddresses, pkiOptions } from './pki/credentials.ts';
import { Enrollment } from './pki/enrollment.ts';
import { NodeCertificates } from './pki/node-certificates.ts';
import { Renewal } from './pki/renewal.ts';
import type { RunningNode } from './run.ts';
import { Failure } from './runtime/failure.ts';
import type { Logger } from './runtime/logger.ts';
import { openSeams, type Seams } from './seams.ts';
import { RunningConfig } from './settings/running-config.ts';
import { SharedState } from './settings/shared-state.ts';
import { SETUP_PROTOCOL } from './setup/exchange.ts';
import { openCheckpoint } from './storage/checkpoint-opening.ts';
import { isKeptDrained, keepDrained } from './storage/drain-marker.ts';
import { openLocalDisk } from './storage/local-disk.ts';
import { discardDamagedPeers, RepairingSnapshotStore } from './storage/storage-repair.ts';
import { VERSION } from './version.ts';

/** The packets of member connections have at most 1,280 bytes, so they pass a switch or tunnel whose MTU is below that of the interfaces. */
const segmentBytesMax = 1_220;

/**
 * Builds and starts everything of one node: the one page that knows all the parts.
 *
 * @param file Where the configuration was read from; it is watched for changes.
 * @throws {Error} Whatever keeps a part from starting; what had started is stopped again.
 */
export async function startNode(
  config: DaemonConfig,
  logger: Logger,
  file?: string,
): Promise<RunningNode> {
  const seams = await openSeams(process.env);
  const node = new WiredNode(config, logger, seams, file);
  try {
    await node.start();
    return node;
  } catch (error) {
    await node.stopParts();
    throw error;
  }
}

interface Storage {
  readonly table: FlowTable;
  readonly state: ClusterState;
  readonly checkpoint: Checkpoint;
  /** What the checkpoint contains; the log is replayed behind it. */
  readonly applied: { readonly index: number; readonly term: number };
}

/** What this node is in its cluster. */
type Member = Replicator | Witness;

class WiredNode implements RunningNode {
  readonly #running: RunningConfig;
  readonly #logger: Logger;
  readonly #seams: Seams;
  readonly #drift: ConfigDrift | null;
  readonly #joinGate: JoinGate;
  readonly #clock = new SystemClock();
  readonly #metrics = new NodeRegistry();
  readonly #failure = new Failure();
  readonly #onFailure = (error: Error): void => this.#failure.report(error);
  /** How to stop what has started, the newest last. */
  readonly #stops: (() => Promise<unknown>)[] = [];
  /** null on a witness. */
  #host: Host | null = null;
  #leave: () => Promise<void> = () => Promise.resolve();
  readonly #certificates: NodeCertificates;
  #api: AdminApi | null = null;
  #tcp: TcpTransport | null = null;
  #shared: SharedState | null = null;
  #comparison: MemberComparison | null = null;

  /** null until the API is served. */
  #admin: Admin | null = null;
  #trial: Trial | null = null;
  #healthWatch: HealthWatch | null = null;
  #refusedPeers: RefusedPeers | null = null;
  /** Both are null without the CA's key. */
  #renewal: Renewal | null = null;
  #enrollment: Enrollment | null = null;

  constructor(config: DaemonConfig, logger: Logger, seams: Seams, file: string | undefined) {
    this.#running = new RunningConfig(config, logger, async (next) => this.#shared?.apply(next));
    this.#drift =
      file === undefined ? null : new ConfigDrift(file, (it) => this.#running.merged(it));
    this.#certificates = new NodeCertificates({
      clock: this.#clock,
      logger,
      config: () => this.#config,
      renew: async () => this.#renewal?.check(),
      endSeconds: this.#metrics.certificates.endSeconds,
    });
    this.#joinGate = new JoinGate(config, file);
    this.#logger = logger;
    this.#seams = seams;
    this.#stops.push(async () => seams.close());
  }

  get failed(): Promise<Error> {
    return this.#failure.occurred;
  }

  get overridden(): readonly string[] {
    return Object.keys(this.#running.settings.sections);
  }

  get #config(): DaemonConfig {
    return this.#running.current;
  }

  async start(): Promise<void> {
    await this.#running.open();
    const storage = await this.#openStorage();
    const host = this.#host;
    if (host !== null) await this.#joinGate.start(host.addresses.current());
    const log = new SegmentLogStore(segmentLogOptions(this.#config), {
      fileSystem: this.#seams.fileSystem,
      metrics: this.#metrics.log,
    });
    const disk: LocalDisk = await openLocalDisk(this.#config.node.dataDir, {
      log,
      applied: () => ({ index: stateMachine.appliedIndex, term: stateMachine.appliedTerm }),
    });
    const member =
      host === null ? this.#makeWitness(storage) : this.#makeReplicator(storage, host, disk);
    const checkpointer = this.#makeCheckpointer(storage, member);
    const stateMachine = new ReplicatedStateMachine(storage.applied, {
      ...storage,
      checkpoint: checkpointer,
      counters: member.dependencies.counters,
      listener: member,
    });
    await this.#startRenewal();
    await discardDamagedPeers(transportOptions(this.#config), this.#logger);
    const { raft, snapshots, tcp } = await this.#joinCluster(stateMachine, member, log, disk);
    // The snapshot keeps the members in case the checkpoint is lost too. `snapshotFailed` logs a failure.
    if (snapshots.wasDiscarded) raft.snapshot().catch(() => undefined);
    const clusterId = this.#config.cluster.name;
    const consensus = new RaftConsensus(raft, { clusterId, snapshots });
    host?.vrrp.follow(consensus);
    this.#stops.push(async () => member.stop());
    const documents = new PeerDocuments(this.#config.node.id, { consensus, clock: this.#clock });
    const shared = new SharedState({
      member,
      host,
      documents,
      running: this.#running,
      logger: this.#logger,
    });
    this.#shared = shared;
    this.#stops.push(() => Promise.all([this.#running.stop(), shared.sets.stop()]));
    await member.start(consensus, isKeptDrained(this.#config));
    checkpointer.start({
      position: () => stateMachine.position(),
      appliedBytes: () => stateMachine.appliedBytes,
      compact: (index) => raft.compact(index),
    });
    this.#stops.push(() => checkpointer.stop());
    await shared.awaitRestore();
    await this.#serve(member, tcp, documents);
    this.#stops.push(async () => this.#certificates.stop());
    await this.#certificates.start();
    this.#leave = () => member.leave();
  }

  /** Leaves in order (rule V4). */
  async stop(): Promise<void> {
    this.#healthWatch?.mute();
    await this.#running.stop();
    await this.#leave();
    await this.#shared?.sets.settle();
    await this.stopParts();
  }

  async reload(config: DaemonConfig = this.#running.file): Promise<void> {
    await this.#api?.reloadTokens(config.api.tokensFile);
    await this.#running.reload(config);
    this.#tcp?.setBackupAddresses(backupAddresses(config));
    await this.#certificates.reload();
  }

  async stopParts(): Promise<void> {
    for (const stop of this.#stops.splice(0).reverse()) await stop();
  }

  async #openStorage(): Promise<Storage> {
    const table = new FlowTable({}, { nowMs: () => this.#clock.nowMs() });
    const directory = join(this.#config.node.dataDir, 'table');
    const { store, position } = await openCheckpoint(directory, table, {
      logger: this.#logger,
      metrics: this.#metrics.checkpoint,
      // Already now: VRRP is told at once that this node starts (rule V3).
      onOpened: () => this.#joinHost(),
    });
    this.#stops.push(() => store.close());
    const applied = { index: position?.appliedIndex ?? 0, term: position?.appliedTerm ?? 0 };
    const state =
      position === null || applied.index === 0
        ? new ClusterState()
        : ClusterState.decode(position.meta);
    return { table: this.#seams.table(table), state, checkpoint: store, applied };
  }

  /** Rule V10: a witness has neither kernel nor addresses nor VRRP, and so needs no capability. */
  async #joinHost(): Promise<void> {
    if (this.#config.node.witness || this.#host !== null) return;
    const parts = { logger: this.#logger, onFailure: this.#onFailure, stops: this.#stops };
    this.#host = await joinHost(this.#config, { ...parts, dataWorker: this.#seams.dataWorker });
  }

  #makeWitness(storage: Storage): Witness {
    return new Witness(witnessOptions(this.#config, VERSION), storage.applied.index, {
      ...storage,
      clock: this.#clock,
      logger: this.#logger,
      counters: new ReplicatorCounters(),
      hostFacts: () => readWitnessFacts(this.#config),
    });
  }

  #makeReplicator(storage: Storage, host: Host, disk: LocalDisk): Replicator {
    const options = replicatorOptions(
      this.#config,
      host.kernel.timeouts(),
      kernelIncarnation(),
      VERSION,
    );
    const replicator: Replicator = new Replicator(options, storage.applied.index, {
      disk,
      kernel: host.kernel,
      dataPath: host.dataPath,
      routeSink: host.routeSink,
      failoverManager: host.failoverManager,
      steeringKernel: host.steering,
      sharedStateLack: (isReady) => this.#shared?.lack(isReady) ?? null,
      joinBar: () => this.#joinGate.reason,
      onSets: (...applied) => this.#shared?.sets.onApplied(...applied),
      addresses: host.addresses,
      portsOf: (group) => host.vrrp.portsOf(group),
      clock: this.#clock,
      logger: this.#logger,
      counters: new ReplicatorCounters(),
      errnoName,
      programOf,
      hostFacts: async () => {
        const facts = readFirewallFacts(this.#config, replicator.fixedAddresses, host);
        return (await Promise.all([facts, this.#comparison?.refresh()]))[0];
      },
      state: storage.state,
      table: storage.table,
    });
    host.kernel.onMalformed = () => void replicator.dependencies.counters.malformedMessages++;

    return replicator;
  }

  async #startRenewal(): Promise<void> {
    const options = pkiOptions(this.#config);
    if (options === null) return;
    const renewal = new Renewal(options, {
      addresses: () => ownAddresses(this.#config),
      logger: this.#logger,
      onRenewed: () => void this.#certificates.reload(),
    });
    this.#renewal = renewal;
    this.#stops.push(() => renewal.stop());
    await renewal.start();
  }

  async #openEnrollment(node: Admin, member: Member): Promise<Enrollment | null> {
    const files = pkiOptions(this.#config)?.files;
    if (files === undefined) return null;
    const enrollment = new Enrollment({
      ...{ node, files, tokenLog: new TokenLog(member), logger: this.#logger },
      config: () => this.#config,
      setApiTokens: (tokens) => this.#api?.setTokens(tokens),
    });
    await enrollment.open();
    return enrollment;
  }

  #watchRefusals({ parts }: Member): RefusedPeers {
    this.#refusedPeers = new RefusedPeers(
      { node: this.#config.node.id },
      { members: () => parts.consensus.status().members, logger: this.#logger },
    );
    return this.#refusedPeers;
  }

  async #joinCluster(
    stateMachine: ReplicatedStateMachine,
    member: Member,
    store: SegmentLogStore,
    { stamp }: LocalDisk,
  ): Promise<{ raft: RaftNode<Outcome>; snapshots: RepairingSnapshotStore; tcp: TcpTransport }> {
    const { fileSystem } = this.#seams;
    const metrics = this.#metrics;
    const { tls } = this.#config.peers;
    if (tls !== null) {
      await this.#certificates.add('the members', [tls.ca, tls.cert, tls.key], async () => {
        await checkOwner(tls.cert, this.#config.node.id);
        tcp.reloadTls();
      });
    }
    const [refused, tokenLog] = [this.#watchRefusals(member), new TokenLog(member)];
    const tcp = new TcpTransport(transportOptions(this.#config), {
      incarnation: () => store.incarnation,
      zoneOf: (peer) => zoneOfPeer(this.#config, peer),
      metrics: metrics.transport,
      onListening: (server) => limitTcpSegments(server, segmentBytesMax),
      sideChannel: this.#host?.thread.sideChannel,
      sideProtocol: tls?.caKey
        ? {
            name: SETUP_PROTOCOL,
            onConnection: (socket) => void (this.#enrollment?.serve(socket) ?? socket.destroy()),
          }
        : undefined,
      note: () => this.#admin?.board.note(),
      onNote: (peer, note) => this.#admin?.board.onNote(peer, note),
      onPeerRefused: (refusal) => refused.onRefused(refusal),
      onStrangerRefused: (peer, host) => refused.onStrangerRefused(peer, host),
      // The releases that lack token records do not send when they joined either.
      mayHaveOlderMembers: () => !tokenLog.isAgreed,
      onError: (err) =>
        this.#logger.error({ err }, 'The connections to the other members have an error'),
    });
    tcp.setBackupAddresses(backupAddresses(this.#config));
    this.#tcp = tcp;
    const transport = this.#seams.transport(tcp);
    const snapshots = new RepairingSnapshotStore(snapshotOptions(this.#config), {
      fileSystem,
      metrics: metrics.snapshots,
      logger: this.#logger,
      isDispensable: () => stateMachine.appliedIndex >= store.firstIndex - 1,
    });
    const parts = { store, snapshots, transport, stateMachine, metrics: metrics.raft };
    const raft = await RaftNode.open<Outcome>(raftOptions(this.#config), {
      ...parts,
      committed: stamp?.applied ?? null,
    });
    this.#stops.push(() => raft.close());
    const onStopped = (error: Error): void => {
      member.fail(`this member has stopped: ${error.message}`);
      this.#onFailure(error);
    };
    // Entries of Raft's own count too: a leader may name one of them as the commit index (rule V1).
    raft.on('applied', (index) => member.onApplied(index));
    member.onApplied(raft.status().appliedIndex);
    raft.on('snapshotInstalled', ({ lastIndex: index }) =>
      this.#logger.info({ index }, 'The table was replaced by a snapshot'),
    );
    raft.on('snapshotFailed', (err) => this.#logger.warn({ err }, 'Could not take a snapshot'));
    raft.on('storageFailed', onStopped);
    raft.on('failed', onStopped);
    return { raft, snapshots, tcp };
  }

  #makeCheckpointer({ checkpoint, applied }: Storage, member: Member): Checkpointer {
    return new Checkpointer(checkpointerOptions(this.#config), applied.index, {
      store: checkpoint,
      clock: this.#clock,
      logger: this.#logger,
      onFailure: (error) => {
        member.fail(`the checkpoint failed: ${error.message}`);
        this.#onFailure(error);
      },
    });
  }

  #watchFindings(): FindingWatch {
    return new FindingWatch({
      checks: new ContinuousChecks(thisHost),
      logger: this.#logger,
      inputs: () => ({
        config: this.#config,
        status: this.#healthWatch?.status ?? null,
        conf: this.#host?.vrrp.conf() ?? null,
        rules: this.#host?.ruleset.texts ?? null,
        eventBufferBytes: this.#host?.thread.eventBufferBytes ?? 0,
      }),
    });
  }

  #makeAdmin(member: Member, tcp: TcpTransport, share: LoopShare, documents: PeerDocuments): Admin {
    const [{ node }, shared] = [this.#config, this.#shared!];
    const probe: FlowProbe = {
      start: (...request) =>
        new UdpProbe({ ...udpProbeDefaults, ...this.#config.cluster }).start(...request),
    };
    const findings = this.#watchFindings();
    const host = new HostHealth(
      { node: node.id },
      {
        keepalivedProblems: () => this.#host?.vrrp.problems() ?? [],
        syncRulesError: () => this.#host?.queueKeeper.rulesError ?? null,
        certificates: () => this.#certificates.files,
        configDrift: () => this.#drift?.text ?? null,
      },
    );
    const comparison = new MemberComparison({
      revision: () => this.#running.settings.revision,
      documents,
      member,
      host: this.#host && this.#joinGate.withVips(this.#host),
      config: () => this.#config,
    });
    this.#comparison = comparison;
    this.#stops.push(() => comparison.stop());
    const admin = new Admin(adminOptions(this.#config), member, probe, () => share.turn('scans'), {
      comparison,
      sharedState: () => shared.status,
      verifySets: (members) => shared.sets.verify(members),
      keepDrained: (isDrained) => keepDrained(this.#config, isDrained),
      contactOf: (peer) => tcp.contactOf(peer),
      linksOf: (peer) => tcp.linksOf(peer),
      ruleRepairs: () => this.#host?.queueKeeper.repairs ?? 0,
      problems: () => [
        ...findings.addTo(host.problems),
        ...shared.problems,
        ...(this.#refusedPeers?.check() ?? []),
      ],
    });
    const watch: HealthWatch = new HealthWatch({
      ...{ node: member, board: admin.board, logger: this.#logger },
      poll: () => {
        void this.#drift?.check(this.#config);
        host.poll();
        shared.poll();
        void findings.poll();
        if (member.isCaughtUp && watch.status) void this.#joinGate.check(watch.status, comparison);
        if (watch.status) this.#trial?.poll(watch.status);
        this.#enrollment?.poll();
      },
      sendNote: () => tcp.sendNote(),
    });
    this.#admin = admin;
    this.#healthWatch = watch;
    this.#stops.push(async () => watch.stop());
    watch.start();
    return admin;
  }

  async #serve(member: Member, tcp: TcpTransport, documents: PeerDocuments): Promise<void> {
    const share = new LoopShare();
    const node = this.#makeAdmin(member, tcp, share, documents);
    const settings = this.#shared!.serveChanges(node);
    const { counters, table } = member.dependencies;
    this.#metrics.observe({ node, counters, tableUsage: () => table.usage() });
    const { tls } = this.#config.api;
    if (tls !== null) {
      const files = [tls.cert, tls.key, ...(tls.ca === null ? [] : [tls.ca])];
      await this.#certificates.add('the API', files, () => api.reloadTls());
    }
    this.#enrollment = await this.#openEnrollment(node, member);
    const { registry } = this.#metrics;
    const charts = new ChartHistory(registry, () => this.#healthWatch?.status ?? null);
    this.#stops.push(async () => charts.stop());
    const bugReport = new BugReport({
      node,
      documents,
      config: () => this.#config,
      metrics: () => registry.metrics(),
      settings: () => settings.history(),
      rules: () => this.#host?.ruleset.texts ?? null,
    });
    // As from a service manager: one way to leave.
    const shutDown = (): void => void process.kill(process.pid, 'SIGTERM');
    const trial = new Trial({ documents, config: () => this.#config, shutDown });
    this.#trial = trial;
    const api: AdminApi = new AdminApi(adminApiOptions(this.#config, dashboardFiles), {
      node,
      share,
      readText: (file) => this.#enrollment?.readApiTokens(file) ?? readTokensText(file),
      tokens: this.#enrollment ?? undefined,
      config: () => writtenConfig(this.#config),
      ...{ registry, settings, charts },
      bugReport: () => bugReport.collect(),
      logger: this.#logger,
      trial: () => trial.collect(node.status()),
      shutDown,
    });
    this.#api = api;
    await api.start();
    this.#stops.push(() => api.stop());
  }
}
