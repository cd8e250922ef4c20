import { NodeRegistry } from '@raftwall/admin-api';
import { freeBind } from '@raftwall/netlink/internal';
import { type LocalDisk, MoveBlockers, ReplicatedStateMachine } from '@raftwall/replicator';
import { SegmentLogStore, SystemClock, type TcpTransport } from 'raft-ts';
import type { DaemonConfig } from './config/options.ts';
import { setName } from './config/set-options.ts';
import { ConfigDrift } from './health/config/config-drift.ts';
import { JoinGate } from './health/members/join-gate.ts';
import { bootOf } from './host/boot.ts';
import { type Host, joinHost } from './host/host.ts';
import { ManagedRules } from './managed-rules/managed-rules.ts';
import { rulesetOf } from './managed-rules/ruleset.ts';
import { AddressChanges } from './membership/address-changes.ts';
import { backupAddresses, segmentLogOptions } from './part-options.ts';
import { ownAddresses, pkiOptions } from './pki/credentials.ts';
import { NodeCertificates } from './pki/node-certificates.ts';
import { Renewal } from './pki/renewal.ts';
import type { RunningNode } from './run.ts';
import { Failure } from './runtime/failure.ts';
import type { Logger } from './runtime/logger.ts';
import { openSeams, type Seams } from './seams.ts';
import { RunningConfig } from './settings/running-config.ts';
import { SharedState } from './settings/shared-state.ts';
import { DrainMarker } from './storage/drain-marker.ts';
import { updateLiveMarker } from './storage/live-marker.ts';
import { hasStamp, openLocalDisk } from './storage/local-disk.ts';
import { openMasterStore } from './storage/master-store.ts';
import { makeReplicator, makeWitness } from './wiring/member.ts';
import { OperatorParts } from './wiring/operator.ts';
import { openRaft, openTransport } from './wiring/raft.ts';
import { makeCheckpointer, openStorage } from './wiring/storage.ts';
import { TimelineParts } from './wiring/timeline.ts';
import type { Member, Wiring } from './wiring/wiring.ts';

/**
 * Builds and starts everything of one node, in the order in which the parts need each other.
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
    await node.abortStart(error);
    throw error;
  }
}

class WiredNode implements RunningNode {
  readonly #running: RunningConfig;
  readonly #wiring: Wiring;
  readonly #drift: ConfigDrift | null;
  readonly #failure = new Failure();
  /** null on a witness. */
  #host: Host | null = null;
  #leave: () => Promise<void> = () => Promise.resolve();
  #tcp: TcpTransport | null = null;
  #member: Member | null = null;
  #rules: ManagedRules | null = null;
  #shared: SharedState | null = null;
  #operator: OperatorParts | null = null;
  /** null without the CA's key. */
  #renewal: Renewal | null = null;

  constructor(config: DaemonConfig, logger: Logger, seams: Seams, file: string | undefined) {
    this.#running = new RunningConfig(config, logger, async (next) => this.#shared?.apply(next));
    this.#drift =
      file === undefined ? null : new ConfigDrift(file, (it) => this.#running.merged(it));
    const metrics = new NodeRegistry();
    const basics = { clock: new SystemClock(), logger, config: () => this.#config };
    this.#wiring = {
      ...basics,
      configFile: file,
      seams,
      metrics,
      certificates: new NodeCertificates({
        ...basics,
        renew: async () => this.#renewal?.check(),
        onRenewed: (file, toMs) => this.#wiring.timeline.noteCertificate(file, toMs),
        endSeconds: metrics.certificates.endSeconds,
      }),
      joinGate: new JoinGate(config, file),
      moveBlockers: new MoveBlockers(basics.clock),
      timeline: new TimelineParts(basics.config, logger),
      // A member link has no address while it lacks a carrier, as when the other end of its cable is off. The flows must be
      // restored all the same. At the first start, a missing address is more likely an error in the configuration.
      bind: hasStamp(config.node.dataDir) ? freeBind : () => null,
      onFailure: (error) => this.#failure.report(error),
      stops: [async () => seams.close()],
    };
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
    const wiring = this.#wiring;
    await this.#running.open();
    // VRRP must hear at once that this node starts, not only when the table is loaded (rule V3).
    const storage = await openStorage(wiring, () => this.#joinHost());
    // The data directory is locked now, so no other raftwalld is in the middle of a change.
    const rules = await this.#startRules();
    await updateLiveMarker(this.#config, process.env);
    const host = this.#host;
    if (host !== null) await wiring.joinGate.start(host.addresses.current(), host.vrrp.lastConf());
    const log = new SegmentLogStore(segmentLogOptions(this.#config), {
      fileSystem: wiring.seams.fileSystem,
      metrics: wiring.metrics.log,
    });
    const master = await openMasterStore(this.#config.node.dataDir, wiring.logger);
    const applied: LocalDisk['applied'] = () => ({
      index: stateMachine.appliedIndex,
      term: stateMachine.appliedTerm,
    });
    const { dataDir } = this.#config.node;
    const disk: LocalDisk = await openLocalDisk(dataDir, { log, master, applied }, wiring.logger);
    const later = {
      shared: () => this.#shared,
      comparison: () => this.#operator?.comparison ?? null,
    };
    const member =
      host === null
        ? makeWitness(wiring, storage)
        : makeReplicator(wiring, storage, host, disk, later);
    await wiring.timeline.start(member, host, disk.stamp, () => wiring.moveBlockers.noteChange());
    wiring.stops.push(() => wiring.timeline.close());
    const checkpointer = makeCheckpointer(wiring, storage, member);
    const stateMachine = new ReplicatedStateMachine(storage.applied, {
      ...storage,
      checkpoint: checkpointer,
      counters: member.dependencies.counters,
      listener: member,
    });
    await this.#startRenewal();
    // Nothing is awaited between the start of Raft and that of the member, which would miss the calls of that time.
    const drainStore = await DrainMarker.open(dataDir, await bootOf(host));
    const operator = new OperatorParts(wiring, member, host, this.#drift);
    this.#operator = operator;
    const tcp = await openTransport(wiring, { member, store: log }, host, operator);
    this.#tcp = tcp;
    const { raft, consensus } = await openRaft(
      wiring,
      { member, store: log, stateMachine, tcp },
      disk,
      operator,
    );
    const addresses = new AddressChanges({ ...wiring, raft, tcp });
    addresses.poll();
    host?.vrrp.follow(consensus);
    wiring.stops.push(async () => member.stop());
    const running = this.#running;
    const shared = new SharedState({ member, host, running, rules, logger: wiring.logger });
    this.#shared = shared;
    wiring.stops.push(() => Promise.all([this.#running.stop(), shared.sets.stop()]));
    await member.start(consensus, drainStore.startsDrained && host !== null);
    this.#member = member;
    checkpointer.start({
      position: () => stateMachine.position(),
      appliedBytes: () => stateMachine.appliedBytes,
      compact: (index) => raft.compact(index),
    });
    wiring.stops.push(() => checkpointer.stop());
    await shared.awaitRestore();
    await operator.serve({ tcp, shared, running, rules, master, drainStore, addresses });
    wiring.stops.push(async () => wiring.certificates.stop());
    await wiring.certificates.start();
    this.#leave = () => operator.admin!.moves.stop();
  }

  /** Leaves in order (rule V4). */
  async stop(): Promise<void> {
    this.#wiring.timeline.noteStop(this.#failure.hasOccurred ? await this.failed : null);
    this.#operator?.healthWatch?.mute();
    if (!this.#failure.hasOccurred) this.#operator?.healthWatch?.announce('stop');
    await this.#running.stop();
    await this.#rules?.stop();
    await this.#leave();
    await this.#shared?.sets.settle();
    await this.#stopParts();
  }

  async reload(config: DaemonConfig = this.#running.file): Promise<void> {
    await this.#operator?.api?.reloadTokens(config.api.tokensFile);
    await this.#operator?.enrollment?.reload();
    const before = this.#config;
    try {
      await this.#listenAs(config);
      await this.#running.reload(config);
    } catch (error) {
      await this.#listenAs(before);
      throw error;
    }
    this.#wiring.timeline.noteReload(before);
    this.#shared?.sets.outdated.dismiss();
    this.#operator?.healthWatch?.announce('reload');
    this.#tcp?.setBackupAddresses(backupAddresses(config));
    await this.#wiring.certificates.reload();
  }

  async abortStart(error: unknown): Promise<void> {
    this.#wiring.timeline.noteStop(error);
    await this.#stopParts();
  }

  async #listenAs({ node, api }: DaemonConfig): Promise<void> {
    if (api.listen !== null)
      await this.#operator?.api?.listenOn({ host: api.listen.host, port: api.listen.port });
    await this.#tcp?.listenOn(node.listen.text);
  }

  async #stopParts(): Promise<void> {
    for (const stop of this.#wiring.stops.splice(0).reverse()) await stop();
  }

  /** Rule V10: a witness has neither kernel nor addresses nor VRRP, and so needs no capability. */
  async #joinHost(): Promise<void> {
    if (this.#config.node.witness || this.#host !== null) return;
    const { logger, onFailure, stops, seams } = this.#wiring;
    this.#host = await joinHost(this.#config, {
      logger,
      onFailure,
      stops,
      dataWorker: seams.dataWorker,
    });
  }

  async #startRules(): Promise<ManagedRules> {
    const rules = new ManagedRules({
      ...this.#wiring,
      sets: {
        names: () => this.#config.sets?.map(setName) ?? [],
        expectLoad: (name, load) => this.#shared?.sets.expectLoad(name, load),
      },
      newest: () =>
        this.#member?.isCaughtUp
          ? rulesetOf(this.#member.dependencies.state.settings.at(-1))
          : null,
      awaitSets: async () => this.#shared?.sets.awaitRefill(),
      watch: () => this.#host?.ruleset ?? null,
    });
    this.#rules = rules;
    this.#wiring.stops.push(() => rules.stop());
    await rules.start();
    return rules;
  }

  async #startRenewal(): Promise<void> {
    const options = pkiOptions(this.#config);
    if (options === null) return;
    const renewal = new Renewal(options, {
      addresses: () => ownAddresses(this.#config),
      logger: this.#wiring.logger,
      onRenewed: () => void this.#wiring.certificates.reload(),
    });
    this.#renewal = renewal;
    await this.#wiring.certificates.readTerms();
    this.#wiring.stops.push(() => renewal.stop());
    await renewal.start();
  }
}
