import { AdminApi, ChartHistory, LoopShare } from '@raftwall/admin-api';
import { dashboardFiles } from '@raftwall/dashboard';
import {
  Admin,
  type DrainStore,
  type FlowProbe,
  HealthWatch,
  type MasterStore,
  TokenLog,
  TrafficJudge,
} from '@raftwall/replicator';
import type { TcpTransport } from 'raft-ts';
import { withDeclaredInterval } from '../config/declared-interval.ts';
import { withDeclaredVips } from '../config/declared-vips.ts';
import { readTokensText } from '../config/named-files.ts';
import { writtenConfig } from '../config/written-config.ts';
import { MemberComparison } from '../health/compare/member-comparison.ts';
import type { ConfigDrift } from '../health/config/config-drift.ts';
import { ContinuousChecks } from '../health/host/continuous-checks.ts';
import { FindingWatch } from '../health/host/finding-watch.ts';
import { thisHost } from '../health/host/host.ts';
import { HostHealth } from '../health/host/host-health.ts';
import { RefusedPeers } from '../health/members/refused-peers.ts';
import type { Host } from '../host/host.ts';
import { NftSessionCounter } from '../kernel/session-counter.ts';
import { UdpProbe, udpProbeDefaults } from '../kernel/udp-probe.ts';
import type { ManagedRules } from '../managed-rules/managed-rules.ts';
import type { AddressChanges } from '../membership/address-changes.ts';
import { BugReport } from '../operator/bug-report.ts';
import { Trial } from '../operator/trial.ts';
import { adminApiOptions, adminOptions, moverOf } from '../part-options.ts';
import { announceAddresses } from '../path-checks/announce.ts';
import { pkiOptions } from '../pki/credentials.ts';
import { Enrollment } from '../pki/enrollment.ts';
import type { RunningConfig } from '../settings/running-config.ts';
import type { SharedState } from '../settings/shared-state.ts';
import { ClusterTimeline } from '../timeline/cluster-timeline.ts';
import { trackedInterfaces } from '../vrrp/tracked-interfaces.ts';
import { serveRulesChanges, warnOfRules } from './rules-changes.ts';
import { unsavedFiles } from './unsaved-files.ts';
import type { Member, Wiring } from './wiring.ts';

interface ClusterParts {
  readonly tcp: TcpTransport;
  readonly shared: SharedState;
  readonly running: RunningConfig;
  readonly rules: ManagedRules;
  readonly master: MasterStore;
  readonly drainStore: DrainStore;
  readonly addresses: AddressChanges;
}

/** What serves the operator: the health checks, the API and enrollment. The parts are null until `serve` has built them. */
export class OperatorParts {
  readonly refusedPeers: RefusedPeers;
  admin: Admin | null = null;
  api: AdminApi | null = null;
  comparison: MemberComparison | null = null;
  healthWatch: HealthWatch | null = null;
  /** It stays null without the CA's key. */
  enrollment: Enrollment | null = null;
  readonly #wiring: Wiring;
  readonly #member: Member;
  readonly #host: Host | null;
  readonly #drift: ConfigDrift | null;
  #trial: Trial | null = null;

  constructor(wiring: Wiring, member: Member, host: Host | null, drift: ConfigDrift | null) {
    this.#wiring = wiring;
    this.#member = member;
    this.#host = host;
    this.#drift = drift;
    this.refusedPeers = new RefusedPeers(
      { node: wiring.config().node.id },
      { members: () => member.parts.consensus.status().members, logger: wiring.logger },
    );
  }

  async serve(cluster: ClusterParts): Promise<void> {
    const { certificates, config, logger, metrics, stops } = this.#wiring;
    const { shared } = cluster;
    const member = this.#member;
    const { calls } = member.parts;
    const share = new LoopShare();
    const judge = this.#makeJudge();
    stops.push(async () => judge?.stop());
    const node = this.#makeAdmin(cluster, share, judge);
    serveRulesChanges(this.#wiring, { ...cluster, member, host: this.#host, judge, node });
    const { settings, rules } = shared.serveChanges(node, (it) => warnOfRules(this.#wiring, it));
    const { counters, table } = member.dependencies;
    metrics.observe({
      node,
      counters,
      tableUsage: () => table.usage(),
      unplannedFailovers: () => this.healthWatch?.unplannedFailovers ?? [],
    });
    const { tls } = config().api;
    if (tls !== null) {
      const files = [tls.cert, tls.key, ...(tls.ca === null ? [] : [tls.ca])];
      await certificates.add('the API', files, () => api.reloadTls());
    }
    this.enrollment = await this.#openEnrollment(node, cluster.addresses);
    const { registry } = metrics;
    const charts = new ChartHistory(registry, () => this.healthWatch?.status ?? null);
    stops.push(async () => charts.stop());
    const { store } = this.#wiring.timeline;
    const members = (): string[] => member.parts.consensus.status().members.map(({ id }) => id);
    const timeline = new ClusterTimeline({
      store,
      calls,
      members,
      wallClockMs: () => Date.now(),
    });
    this.#wiring.timeline.share(calls);
    const bugReport = new BugReport({
      node,
      calls,
      config,
      metrics: () => registry.metrics(),
      settings: () => settings.history(),
      timeline: () => [...store.recent(), ...store.copies()].sort((a, b) => b.atMs - a.atMs),
      rules: () => this.#host?.ruleset.texts ?? null,
    });
    // As from a service manager: one way to leave.
    const shutDown = (): void => void process.kill(process.pid, 'SIGTERM');
    const trial = new Trial({ calls, config, configFile: this.#wiring.configFile, shutDown });
    this.#trial = trial;
    const api: AdminApi = new AdminApi(adminApiOptions(config(), dashboardFiles), {
      node,
      share,
      readText: (file) => this.enrollment?.readApiTokens(file) ?? readTokensText(file),
      tokens: this.enrollment ?? undefined,
      config: () => writtenConfig(config()),
      ...{ registry, settings, rules, charts },
      bugReport: () => bugReport.collect(),
      timeline: (query) => timeline.read(query),
      logger,
      trial: () => trial.collect(node.status()),
      shutDown,
      bind: this.#wiring.bind,
    });
    this.api = api;
    await api.start();
    stops.push(() => api.stop());
  }

  #downInterfaces(): string[] {
    const host = this.#host;
    const conf = host?.vrrp.lastConf();
    if (!host || !conf) return [];
    return trackedInterfaces(conf).filter((it) => !host.addresses.monitor.isLinkUp(it));
  }

  #watchFindings(): FindingWatch {
    const { config, logger } = this.#wiring;
    return new FindingWatch({
      checks: new ContinuousChecks(thisHost),
      logger,
      inputs: () => ({
        config: config(),
        status: this.healthWatch?.status ?? null,
        conf: this.#host?.vrrp.conf() ?? null,
        rules: this.#host?.ruleset.texts ?? null,
        eventBufferBytes: this.#host?.thread.eventBufferBytes ?? 0,
      }),
    });
  }

  /** A witness forwards no traffic, and has none. */
  #makeJudge(): TrafficJudge | undefined {
    const host = this.#host;
    if (host === null) return undefined;
    const { kernel } = host;
    const vips = (): readonly string[] =>
      withDeclaredVips(this.#wiring.config(), host.vrrp.lastConf()).cluster.virtualAddresses;
    return new TrafficJudge({
      member: this.#member,
      mover: () => moverOf(this.#wiring.config(), this.#host?.vrrp.lastConf() ?? null),
      kernel: {
        scan: (visit) => kernel.scan(visit),
        newCounter: async () => new NftSessionCounter(await kernel.hooks()),
        newLookup: () => kernel.newLookup(),
        announce: () => announceAddresses(host.addresses.monitor, vips(), this.#wiring.logger),
      },
    });
  }

  #makeAdmin(
    { tcp, shared, running, rules, master, drainStore, addresses }: ClusterParts,
    share: LoopShare,
    judge: TrafficJudge | undefined,
  ): Admin {
    const { certificates, config, joinGate, logger, moveBlockers, stops, timeline } = this.#wiring;
    const [{ node }, member] = [config(), this.#member];
    const probe: FlowProbe = {
      start: (...request) => {
        const { cluster } = withDeclaredVips(config(), this.#host?.vrrp.lastConf() ?? null);
        return new UdpProbe({ ...udpProbeDefaults, ...cluster }).start(...request);
      },
    };
    const findings = this.#watchFindings();
    const host = new HostHealth(
      { node: node.id },
      {
        keepalivedProblems: () => this.#host?.vrrp.problems() ?? [],
        syncRulesError: () => this.#host?.queueKeeper.rulesError ?? null,
        certificates: () => certificates.files,
        configDrift: () => this.#drift?.text ?? null,
      },
    );
    const comparison = new MemberComparison({
      revision: () => running.settings.revision,
      areRulesChanging: () => rules.isChanging,
      member,
      host: this.#host && joinGate.withVips(this.#host),
      config,
    });
    this.comparison = comparison;
    stops.push(() => comparison.stop());
    rules.serve(member.parts.calls, (event) => timeline.store.add(event));
    const options = adminOptions(() =>
      withDeclaredInterval(config(), this.#host?.vrrp.lastConf() ?? null),
    );
    const admin = new Admin(options, member, probe, () => share.turn('scans'), {
      comparison,
      followsCrash: timeline.runs.followsCrash,
      sharedState: () => ({ ...shared.status, ...joinGate.status }),
      verifySets: (members) => shared.sets.verify(members),
      judge,
      moveBlockers,
      drainStore,
      contactOf: (peer) => tcp.contactOf(peer),
      linksOf: (peer) => tcp.linksOf(peer),
      downInterfaces: () => this.#downInterfaces(),
      ruleRepairs: () => this.#host?.queueKeeper.repairs ?? 0,
      problems: () => [
        ...findings.addTo(host.problems),
        ...shared.problems,
        ...this.refusedPeers.problems,
        ...unsavedFiles(timeline.store, master),
      ],
    });
    const watch: HealthWatch = new HealthWatch({
      ...{ node: member, board: admin.board, logger },
      poll: () => {
        void this.#drift?.check(config());
        host.poll();
        shared.poll();
        this.refusedPeers.poll();
        void findings.poll();
        if (member.isCaughtUp && watch.status)
          void joinGate.check(watch.status, comparison, admin.board.reportOf(node.id)?.problems);
        if (watch.status) this.#trial?.poll(watch.status);
        this.enrollment?.poll();
        addresses.poll();
        if (watch.status) admin.drainTerm.check(watch.status);
        admin.moves.check();
      },
      sendNote: () => tcp.sendNote(),
      onStatus: (status) => timeline.check(status, admin),
    });
    this.admin = admin;
    this.healthWatch = watch;
    stops.push(async () => watch.stop());
    watch.start();
    this.#host?.vrrp.onStarted(() => watch.hurry());
    return admin;
  }

  async #openEnrollment(node: Admin, addresses: AddressChanges): Promise<Enrollment | null> {
    const { config, logger } = this.#wiring;
    const files = pkiOptions(config())?.files;
    if (files === undefined) return null;
    const enrollment = new Enrollment({
      ...{ node, files, tokenLog: new TokenLog(this.#member), logger },
      config,
      moveMember: (id, address) => addresses.move(id, address),
      vips: () =>
        withDeclaredVips(config(), this.#host?.vrrp.lastConf() ?? null).cluster.virtualAddresses,
      setApiTokens: (tokens) => this.api?.setTokens(tokens),
    });
    await enrollment.open();
    return enrollment;
  }
}
