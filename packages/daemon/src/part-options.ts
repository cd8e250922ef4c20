import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import type { AdminApiOptions } from '@raftwall/admin-api';
import type { KeepalivedConf } from '@raftwall/keepalived/conf';
import { FILTER_VALUES_MAX } from '@raftwall/netlink';
import {
  type ActivityOptions,
  type AdminOptions,
  activityDefaults,
  applierDefaults,
  applyBytesMax,
  type CheckpointerOptions,
  captureDefaults,
  checkpointerDefaults,
  checksDefaults,
  type FilterOptions,
  type GroupOptions,
  hooksDefaults,
  type Mover,
  policyOf,
  type ReplicationOptions,
  type ReplicatorOptions,
  readinessDefaults,
  replicationDefaults,
  resyncDefaults,
  roomDefaults,
  type WitnessOptions,
} from '@raftwall/replicator';
import type {
  FileSnapshotOptions,
  RaftNodeOptions,
  SegmentLogSettings,
  TcpTransportOptions,
} from 'raft-ts';
import { GATHER_MS_DEFAULT, replicatedProtocols } from './config/capture-options.ts';
import { parsePrefix } from './config/ip.ts';
import type { DaemonConfig } from './config/options.ts';
import { peersName } from './config/state-names.ts';
import { ADVERT_INTERVAL_MS_DEFAULT, type GroupSelector } from './config/vrrp-options.ts';
import type { NetlinkKernelOptions } from './data-thread/kernel-options.ts';
import type { KernelTimeouts } from './kernel/kernel-timeouts.ts';
import { settingsFile } from './setup/cluster-settings.ts';

/** Without an outcome for so long a proposal is sent again; apply tells duplicates (rule A1). */
const proposalTimeoutMs = 1_500;
/** The same for the question up to where the log is committed, which may go to a leader that is not connected yet. */
const readTimeoutMs = 1_500;

/** After a start, a running member with a newer log has this many election timeouts to connect and win. Then a majority is enough. */
const rollbackWaitElections = 4;

/** In a given time the clock of one member counts at most this fraction more than that of another. */
const clockDriftMax = 0.1;

/** Rule V8: part of the smallest election timeout for which a leader in `strict` may rely on its quorum's word. */
const leasePart = 0.8;

/** A planned move ends within this time, or has failed. */
const transferTimeoutMsMin = 10_000;
const takeoverMsMax = 20_000;

/** What each part is told, from the one configuration. */
export function raftOptions(config: DaemonConfig): RaftNodeOptions {
  const { heartbeatMs, electionTimeoutMsMin, electionTimeoutMsMax } = config.cluster.timing;
  return {
    id: config.node.id,
    members: founders(config),
    timing: { heartbeatMs, electionTimeoutMsMin, electionTimeoutMsMax },
    autoPromote: Boolean(config.peers.tls?.caKey),
    proposalTimeoutMs,
    readTimeoutMs,
    rollbackWaitMs: rollbackWaitElections * electionTimeoutMsMax,
    limits: { applyBytesMax: applyBytesMax / turnDivisor(config) },
    compactionTrailingEntries: config.node.raftLog.trailingEntries,
    // Members keep the promise on which a lease rests only where one is needed.
    leaseDriftMax: policyOf(config.vrrp?.mode ?? null).needsLease ? clockDriftMax : null,
  };
}

/** A lease has to outlast three turns of the event loop, even in a first burst on busy cores. So each turn gets less work. */
function turnDivisor({ vrrp }: DaemonConfig): number {
  return policyOf(vrrp?.mode ?? null).needsLease ? 8 : 1;
}

/** A joining member has no say before the log of the others has given it one. */
function founders({ cluster, node, peers }: DaemonConfig): Readonly<Record<string, string>> {
  // `init` and `up` start a cluster with one member, however many the file lists by now.
  const beganAlone = Boolean(peers.secretFile) && existsSync(settingsFile(node.dataDir));
  const listed = cluster.members.filter(({ id }) =>
    id === node.id ? !node.join : node.join || !beganAlone,
  );
  return Object.fromEntries(listed.map(({ id, address }) => [id, address.text]));
}

export function segmentLogOptions(config: DaemonConfig): SegmentLogSettings {
  const { dataDir, raftLog } = config.node;
  const { segmentBytes } = raftLog;
  // Each note of the log's end writes two blocks.
  const positionIntervalMs = 1_000;
  return {
    directory: `${dataDir}/log`,
    clusterId: config.cluster.name,
    segmentBytes,
    positionIntervalMs,
    damagedLastGroup: 'truncate',
  };
}

/** The log is cut in whole segments: a round for less would not let it be cut. */
export function checkpointerOptions({ node }: DaemonConfig): CheckpointerOptions {
  return { ...checkpointerDefaults, logBytesMax: node.raftLog.segmentBytes };
}

export function snapshotOptions(config: DaemonConfig): FileSnapshotOptions {
  return { directory: `${config.node.dataDir}/snapshots`, clusterId: config.cluster.name };
}

export function transportOptions(config: DaemonConfig): TcpTransportOptions {
  return {
    clusterId: config.cluster.name,
    id: config.node.id,
    listen: config.node.listen.text,
    insecure: config.peers.insecure,
    tls: config.peers.tls,
    optionsDigest: optionsDigest(config),
    peersFile: `${config.node.dataDir}/${peersName}`,
  };
}

export function backupAddresses({ cluster }: DaemonConfig): ReadonlyMap<string, readonly string[]> {
  return new Map(
    cluster.members.map((it) => [it.id, (it.backupAddresses ?? []).map(({ text }) => text)]),
  );
}

export function kernelOptions(config: DaemonConfig): NetlinkKernelOptions {
  const { filter, gatherMs = GATHER_MS_DEFAULT } = config.capture;
  // A flow in mode `async` is lost with the firewall for as long as its event waits.
  const promptPace = { paceMsMin: gatherMs, paceMsMax: gatherMs };
  const { apply, tcpWindowTracking, eventBufferBytes } = config.kernel;
  const protocols = replicatedProtocols(filter);
  const { default: mode, rules } = replicationOptions(config);
  return {
    isReadOnly: !apply,
    // Who only watches leaves the check of windows as it is.
    tcpWindowTracking: apply ? tcpWindowTracking : 'strict',
    eventBufferBytes,
    // An empty list lets every event through, and the replicator filters them.
    protocols: protocols.length > FILTER_VALUES_MAX ? [] : protocols,
    ignorePrefixes: filter.ignoreAddresses.flatMap((text) => parsePrefix(text) ?? []),
    zones: filter.zones,
    pace: [mode, ...rules.map((rule) => rule.mode)].includes('async') ? promptPace : {},
  };
}

/** A timeout is seen renewed before it has run out elsewhere: two dumps, and time to commit. */
const dumpsPerTimeout = 3;
const activeIntervalMsMin = 1_000;

/** Pause between two dumps of the active node. */
function activeIntervalMs({ shortestSeconds }: KernelTimeouts): number {
  const wantedMs = (1000 * shortestSeconds) / dumpsPerTimeout;
  return Math.max(activeIntervalMsMin, Math.min(resyncDefaults.activeIntervalMs, wantedMs));
}

export function replicatorOptions(
  config: DaemonConfig,
  timeouts: KernelTimeouts,
  kernelIncarnation: string,
  version: string,
): ReplicatorOptions {
  const { cluster, node, vrrp } = config;
  return {
    cluster: cluster.name,
    node: node.id,
    version,
    kernelIncarnation,
    vrrpMode: vrrp?.mode ?? null,
    ...liveOptions(config),
    pathChecks: cluster.pathChecks ?? 'move',
    restoreWithinSeconds: config.kernel.restoreWithinSeconds,
    applier: {
      ...applierDefaults,
      writesKernel: config.kernel.apply,
      tcpEstablishedSeconds: timeouts.tcpEstablishedSeconds,
      udpStreamSeconds: timeouts.udpStreamSeconds,
      excusesWindows: config.kernel.tcpWindowTracking === 'liberal',
    },
    room: { ...roomDefaults, entriesMax: config.kernel.maxEntries },
    hooks: hooksDefaults,
    resync: { ...resyncDefaults, activeIntervalMs: activeIntervalMs(timeouts) },
    readiness: readinessDefaults,
    checks: checksDefaults,
  };
}

/** Those that the cluster settings or keepalived.conf can change. */
export function liveOptions(
  config: DaemonConfig,
): Pick<ReplicatorOptions, 'domain' | 'capture' | 'replication' | 'groups' | 'activity'> {
  const { cluster, capture } = config;
  return {
    groups: groupOptions(config),
    activity: activityOptions(config),
    domain: {
      ...filterOptions(config),
      virtualAddresses: cluster.virtualAddresses,
      peerAddresses: cluster.members.map(({ address }) => address.host),
    },
    capture: {
      ...captureDefaults,
      windowOperationsMax: Math.floor(captureDefaults.windowOperationsMax / turnDivisor(config)),
      admit: capture.admit,
      tcpStates: capture.filter.tcpStates,
      marks: capture.filter.marks,
      foreignDeletes: capture.foreignDeletes,
      // Rule K6: a lost address may be heard of as late as VRRP tells.
      destroyHoldMs: Math.max(capture.destroyHoldMs, 3 * (config.vrrp?.advertIntervalMs ?? 0)),
    },
    replication: replicationOptions(config),
  };
}

function filterOptions({ capture: { filter } }: DaemonConfig): FilterOptions {
  return {
    protocols: replicatedProtocols(filter),
    ignorePrefixes: filter.ignoreAddresses,
    ignoreEndpoints: filter.ignoreEndpoints,
    onlyPrefixes: filter.addresses,
    zones: filter.zones,
  };
}

export function replicationOptions({ replication, steering }: DaemonConfig): ReplicationOptions {
  if (replication === undefined) return replicationDefaults;
  const { afterMs, rules } = replication;
  // A bucket may move at any time, with all its flows.
  const modeOf = (mode: ReplicationOptions['default']): typeof mode =>
    steering && mode === 'delayed' ? 'async' : mode;
  return {
    ...replication,
    default: modeOf(replication.default),
    rules: rules.map((rule) => ({
      ...rule,
      mode: modeOf(rule.mode),
      afterMs: rule.afterMs ?? afterMs,
    })),
  };
}

/** What a member without a kernel is told (rule V10). */
export function witnessOptions(config: DaemonConfig, version: string): WitnessOptions {
  return {
    cluster: config.cluster.name,
    node: config.node.id,
    version,
    groups: groupOptions(config),
    activity: activityOptions(config),
    checks: checksDefaults,
  };
}

/** Traffic groups in their order; without VRRP one, which the leader carries. */
function groupOptions({ vrrp }: DaemonConfig): readonly GroupOptions[] {
  return vrrp?.groups ?? [{ name: 'default', select: null, virtualAddresses: [] }];
}

/** What members must have alike beyond the cluster's name: whose flow is whose (rule A6). Empty without groups to speak of. */
export function optionsDigest(config: DaemonConfig): string {
  const groups = groupOptions(config);
  if (groups.length === 1 && groups[0]?.name === 'default') return '';
  const selectors = groups.map(({ name, select }) =>
    groups.length === 1 ? [name] : [name, ...selectorParts(select)],
  );
  return createHash('sha256').update(JSON.stringify(selectors)).digest('hex');
}

/** Members of the first versions took a flow by either of the two lists: they must not agree with others where both are given. */
function selectorParts(select: GroupSelector | null): readonly unknown[] {
  const { zones = [], prefixes = [] } = select ?? {};
  const isBoth = zones.length > 0 && prefixes.length > 0;
  return isBoth ? [zones, prefixes, 'both'] : [zones, prefixes];
}

function activityOptions(config: DaemonConfig): ActivityOptions {
  const { electionTimeoutMsMin, electionTimeoutMsMax } = config.cluster.timing;
  const { handoverMs, leaveMs } = activityDefaults;
  const takeoverMs = takeoverMsOf(config);
  return {
    ...activityDefaults,
    holderLostMs: electionTimeoutMsMax,
    leaseMs: leasePart * electionTimeoutMsMin,
    handoverMs: Math.max(handoverMs, takeoverMs),
    leaveMs: Math.max(leaveMs, takeoverMs),
  };
}

/**
 * What VRRP may need to move the addresses: a standby waits for three adverts that do not come and a skew of up to one more (RFC 5798,
 * section 6.1), and its kernel and its neighbours take a moment. Within what a service manager waits for the daemon's end.
 */
function takeoverMsOf({ vrrp }: DaemonConfig): number {
  const advertIntervalMs = vrrp?.advertIntervalMs ?? ADVERT_INTERVAL_MS_DEFAULT;
  return Math.min(4 * advertIntervalMs + 1_000, takeoverMsMax);
}

/** @param config Is asked at each move, because the advert interval can change. */
export function adminOptions(config: () => DaemonConfig): AdminOptions {
  return {
    vrrpMode: config().vrrp?.mode ?? null,
    get transferTimeoutMs(): number {
      return Math.max(transferTimeoutMsMin, 2 * takeoverMsOf(config()));
    },
  };
}

export function adminApiOptions(
  config: DaemonConfig,
  dashboardFiles: Readonly<Record<string, string>>,
): AdminApiOptions {
  const { socket, listen, tls, tokensFile } = config.api;
  return {
    socket,
    listen: listen === null ? null : { host: listen.host, port: listen.port },
    tls,
    tokensFile,
    dashboardFiles,
  };
}

/** What moves the traffic in a planned move. */
export function moverOf(config: DaemonConfig, conf: KeepalivedConf | null): Mover {
  const { vrrp, failover, routing, steering, replication } = config;
  if (steering || replication?.asymmetric) return 'free';
  if (failover) return 'hook';
  if (!vrrp) return 'free';
  if (routing) return 'routes';
  return conf?.additions?.hasMasterScript ? 'scripts' : 'vrrp';
}
