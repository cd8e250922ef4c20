import { join } from 'node:path';
import { AdminApi, LoopShare, NodeRegistry } from '@raftwall/admin-api';
import { dashboardFiles } from '@raftwall/dashboard';
import { type Checkpoint, FlowTable } from '@raftwall/flow-table';
import { errnoName, kernelIncarnation, limitTcpSegments } from '@raftwall/netlink';
import {
  Admin,
  Checkpointer,
  ClusterState,
  HealthWatch,
  type Outcome,
  RaftConsensus,
  ReplicatedStateMachine,
  Replicator,
  ReplicatorCounters,
  TokenLog,
  Witness,
} from '@raftwall/replicator';
import { RaftNode, SegmentLogStore, SystemClock, TcpTransport } from 'raft-ts';
import { type CertificateSet, CertificateWatch, signatureOf } from './certificate-watch.ts';
import { openCheckpoint } from './checkpoint-opening.ts';
import { MemberComparison } from './compare/member-comparison.ts';
import {
  type CertificateFile,
  certificateFiles,
  earliestEndSeconds,
} from './config/certificate-terms.ts';
import { zoneOfPeer } from './config/listen-address.ts';
import { checkOwner, readTokensText } from './config/named-files.ts';
import type { DaemonConfig } from './config/options.ts';
import { changedKeys } from './config/reload-plan.ts';
import { writtenConfig } from './config/written-config.ts';
import { ConfigDrift } from './config-drift.ts';
import { ownAddresses, pkiOptions } from './enrollment/credentials.ts';
import { Enrollment } from './enrollment/enrollment.ts';
import { Renewal } from './enrollment/renewal.ts';
import { Failure } from './failure.ts';
import { FindingWatch } from './finding-watch.ts';
import { type Host, joinHost } from './host.ts';
import { ContinuousChecks } from './host-checks/continuous-checks.ts';
import { thisHost } from './host-checks/host.ts';
import { readFirewallFacts, readWitnessFacts } from './host-facts.ts';
import { HostHealth } from './host-health.ts';
import type { Logger } from './logger.ts';
import {
  adminApiOptions,
  adminOptions,
  backupAddresses,
  checkpointerOptions,
  filterOptions,
  kernelOptions,
  raftOptions,
  replicatorOptions,
  segmentLogOptions,
  snapshotOptions,
  transportOptions,
  witnessOptions,
} from './part-options.ts';
import { programOf } from './port-owner.ts';
import { RefusedPeers } from './refused-peers.ts';
import type { RunningNode } from './run.ts';
import { openSeams, type Seams } from './seams.ts';
import { SETUP_PROTOCOL } from './setup/exchange.ts';
import { discardDamagedPeers, RepairingSnapshotStore } from './storage-repair.ts';
import { UdpProbe, udpProbeDefaults } from './udp-probe.ts';
import { VERSION } from './version.ts';

const certificateLookMs = 2_000;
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
  const node = new WiredNode(
    config,
    logger,
    seams,
    file === undefined ? null : new ConfigDrift(file),
  );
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
  /** The running configuration: a reload replaces it. */
  #config: DaemonConfig;
  readonly #logger: Logger;
  readonly #seams: Seams;
  readonly #drift: ConfigDrift | null;
  readonly #clock = new SystemClock();
  readonly #metrics = new NodeRegistry();
  readonly #failure = new Failure();
  readonly #onFailure = (error: Error): void => this.#failure.report(error);
  /** How to stop what has started, the newest last. */
  readonly #stops: (() => Promise<unknown>)[] = [];
  /** null on a witness. */
  #host: Host | null = null;
  #leave: () => Promise<void> = () => Promise.resolve();
  /** Who has read certificates, and reads them again. */
  readonly #certificates: CertificateSet[] = [];
  #certificateWatch: CertificateWatch | null = null;
  #api: AdminApi | null = null;
  #tcp: TcpTransport | null = null;
  #replicator: Replicator | null = null;
  #comparison: MemberComparison | null = null;
  #certificateFiles: readonly CertificateFile[] = [];
  /** null until the API is served. */
  #admin: Admin | null = null;
  #healthWatch: HealthWatch | null = null;
  #refusedPeers: RefusedPeers | null = null;
  /** Both are null without the CA's key. */
  #renewal: Renewal | null = null;
  #enrollment: Enrollment | null = null;

  constructor(config: DaemonConfig, logger: Logger, seams: Seams, drift: ConfigDrift | null) {
    this.#drift = drift;
    this.#config = config;
    this.#logger = logger;
    this.#seams = seams;
    this.#stops.push(async () => seams.close());
  }

  get failed(): Promise<Error> {
    return this.#failure.occurred;
  }

  async start(): Promise<void> {
    const storage = await this.#openStorage();
    const host = this.#host;
    const member = host === null ? this.#makeWitness(storage) : this.#makeReplicator(storage, host);
    const checkpointer = this.#makeCheckpointer(storage, member);
    const stateMachine = new ReplicatedStateMachine(storage.applied, {
      ...storage,
      checkpoint: checkpointer,
      counters: member.dependencies.counters,
      listener: member,
    });
    await this.#startRenewal();
    await discardDamagedPeers(transportOptions(this.#config), this.#logger);
    const { raft, snapshots, tcp } = await this.#joinCluster(stateMachine, member);
    // The snapshot keeps the members in case the checkpoint is lost too. `snapshotFailed` logs a failure.
    if (snapshots.wasDiscarded) raft.snapshot().catch(() => undefined);
    const clusterId = this.#config.cluster.name;
    const consensus = new RaftConsensus(raft, { clusterId, snapshots });
    host?.vrrp.follow(consensus);
    this.#stops.push(async () => member.stop());
    await member.start(consensus);
    checkpointer.start({
      position: () => stateMachine.position(),
      appliedBytes: () => stateMachine.appliedBytes,
      compact: (index) => raft.compact(index),
    });
    this.#stops.push(() => checkpointer.stop());
    await this.#serve(member, tcp);
    await this.#watchCertificates();
    this.#leave = () => member.leave();
  }

  /** Leaves in order (rule V4). */
  async stop(): Promise<void> {
    this.#healthWatch?.mute();
    await this.#leave();
    await this.stopParts();
  }

  async reload(config: DaemonConfig = this.#config): Promise<void> {
    const changed = changedKeys(this.#config, config);
    await this.#api?.reloadTokens(config.api.tokensFile);
    if (changed.some((key) => key.startsWith('capture.filter.'))) {
      await this.#host?.thread.setEventFilter(kernelOptions(config));
      this.#replicator?.setFilter(filterOptions(config), config.capture.filter);
    }
    this.#tcp?.setBackupAddresses(backupAddresses(config));
    this.#config = config;
    await this.#certificateWatch?.reload();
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

  #makeReplicator(storage: Storage, host: Host): Replicator {
    const options = replicatorOptions(
      this.#config,
      host.kernel.timeouts(),
      kernelIncarnation(),
      VERSION,
    );
    const replicator: Replicator = new Replicator(options, storage.applied.index, {
      kernel: host.kernel,
      dataPath: host.dataPath,
      routeSink: host.routeSink,
      failoverManager: host.failoverManager,
      steeringKernel: host.steering,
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
    this.#replicator = replicator;
    return replicator;
  }

  async #startRenewal(): Promise<void> {
    const options = pkiOptions(this.#config);
    if (options === null) return;
    const renewal = new Renewal(options, {
      addresses: () => ownAddresses(this.#config),
      logger: this.#logger,
      onRenewed: () => void this.#certificateWatch?.reload(),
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
    const isMember = (peer: string): boolean =>
      parts.consensus.status().members.some(({ id }) => id === peer);
    this.#refusedPeers = new RefusedPeers(
      { node: this.#config.node.id },
      { isMember, logger: this.#logger },
    );
    return this.#refusedPeers;
  }

  async #joinCluster(
    stateMachine: ReplicatedStateMachine,
    member: Member,
  ): Promise<{ raft: RaftNode<Outcome>; snapshots: RepairingSnapshotStore; tcp: TcpTransport }> {
    const { fileSystem } = this.#seams;
    const metrics = this.#metrics;
    const store = new SegmentLogStore(segmentLogOptions(this.#config), {
      fileSystem,
      metrics: metrics.log,
    });
    const { tls } = this.#config.peers;
    if (tls !== null) {
      await this.#addCertificates('the members', [tls.ca, tls.cert, tls.key], async () => {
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
    const raft = await RaftNode.open<Outcome>(raftOptions(this.#config), parts);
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

  #makeAdmin(member: Member, tcp: TcpTransport, share: LoopShare): Admin {
    const { cluster, node } = this.#config;
    const probe = new UdpProbe({ ...udpProbeDefaults, virtualAddresses: cluster.virtualAddresses });
    const findings = this.#watchFindings();
    const host = new HostHealth(
      { node: node.id },
      {
        keepalivedProblems: () => this.#host?.vrrp.problems() ?? [],
        syncRulesError: () => this.#host?.queueKeeper?.rulesError ?? null,
        certificates: () => this.#certificateFiles,
        configDrift: () => this.#drift?.text ?? null,
      },
    );
    const comparison = new MemberComparison({
      member,
      host: this.#host,
      config: () => this.#config,
    });
    this.#comparison = comparison;
    this.#stops.push(() => comparison.stop());
    const admin = new Admin(adminOptions(this.#config), member, probe, () => share.turn('scans'), {
      comparison,
      contactOf: (peer) => tcp.contactOf(peer),
      linksOf: (peer) => tcp.linksOf(peer),
      problems: () => [...findings.addTo(host.problems), ...(this.#refusedPeers?.problems ?? [])],
    });
    const watch = new HealthWatch({
      ...{ node: member, board: admin.board, logger: this.#logger },
      poll: () => {
        void this.#drift?.check(this.#config);
        host.poll();
        void findings.poll();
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

  async #serve(member: Member, tcp: TcpTransport): Promise<void> {
    const share = new LoopShare();
    const node = this.#makeAdmin(member, tcp, share);
    const { counters, table } = member.dependencies;
    this.#metrics.observe({ node, counters, tableUsage: () => table.usage() });
    const { tls } = this.#config.api;
    if (tls !== null) {
      const files = [tls.cert, tls.key, ...(tls.ca === null ? [] : [tls.ca])];
      await this.#addCertificates('the API', files, () => api.reloadTls());
    }
    this.#enrollment = await this.#openEnrollment(node, member);
    const api: AdminApi = new AdminApi(adminApiOptions(this.#config, dashboardFiles), {
      node,
      share,
      readText: (file) => this.#enrollment?.readApiTokens(file) ?? readTokensText(file),
      tokens: this.#enrollment ?? undefined,
      config: () => writtenConfig(this.#config),
      registry: this.#metrics.registry,
      logger: this.#logger,
      // As from a service manager: one way to leave.
      shutDown: () => process.kill(process.pid, 'SIGTERM'),
    });
    this.#api = api;
    await api.start();
    this.#stops.push(() => api.stop());
  }

  /** Call it before the files are first read, so that a renewal during the start is not missed. */
  async #addCertificates(
    name: string,
    files: readonly string[],
    reload: CertificateSet['reload'],
  ): Promise<void> {
    this.#certificates.push({ name, files, reload, readAs: await signatureOf(files) });
  }

  async #watchCertificates(): Promise<void> {
    const options = { intervalMs: certificateLookMs };
    const parts = { clock: this.#clock, logger: this.#logger };
    const sets = this.#certificates.map((set) => ({
      ...set,
      reload: async () => {
        await this.#renewal?.check();
        await set.reload();
        await this.#showCertificateEnd();
      },
    }));
    await this.#showCertificateEnd();
    const watch = new CertificateWatch(options, sets, parts);
    this.#stops.push(async () => watch.stop());
    await watch.start();
    this.#certificateWatch = watch;
  }

  async #showCertificateEnd(): Promise<void> {
    const files = await certificateFiles(this.#config);
    this.#certificateFiles = files;
    this.#metrics.certificates.endSeconds.set(earliestEndSeconds(files));
  }
}
