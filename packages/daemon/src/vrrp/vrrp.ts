import {
  type AddressSource,
  KeepalivedProcess,
  TrackFile,
  VrrpFifo,
  VrrpFollower,
  type VrrpName,
} from '@raftwall/keepalived';
import type { KeepalivedConf, VirtualAddress } from '@raftwall/keepalived/conf';
import { FileAccessCounter } from '@raftwall/netlink';
import {
  type Consensus,
  type GroupPorts,
  type Problem,
  policyOf,
  readinessDefaults,
} from '@raftwall/replicator';
import { withMasterVips } from '../config/declared-vips.ts';
import type { DaemonConfig, TrafficGroupOptions, VrrpOptions } from '../config/options.ts';
import { KeepalivedEffects } from '../health/keepalived/keepalived-effects.ts';
import { keepalivedProblems } from '../health/keepalived/keepalived-health.ts';
import type { LocalAddresses } from '../kernel/addresses.ts';
import type { Logger } from '../runtime/logger.ts';
import { KeepalivedLoad } from '../setup/keepalived-load.ts';
import { LeaderActivity, PrivateReadiness, VrrpActivity } from './activity.ts';
import { isRefusedProgram } from './keepalived-host.ts';
import { KeepalivedWatch } from './keepalived-watch.ts';
import { TrackFileReadiness } from './track-file-readiness.ts';
import { PriorityMeter } from './vrrp-priority.ts';

/** Who says, for each traffic group, which node carries the traffic, and who is told whether this one may. */
export interface JoinedVrrp {
  /** @throws {TypeError} If the configuration has no group of that name. */
  portsOf(group: string): GroupPorts;
  /** Where there is no VRRP, the leader's role takes its place. */
  follow(consensus: Consensus): void;
  /** Those of keepalived.conf; null if it has not been read. */
  vips(): readonly VirtualAddress[] | null;
  /** The same, as the file has them now. `vips` is as of the last poll. */
  readVips(): readonly VirtualAddress[] | null;
  setVips(config: DaemonConfig): void;
  /** Checks keepalived now. */
  problems(): readonly Problem[];
  /** As of the last call of `problems`. */
  conf(): KeepalivedConf | null;
  /** The same, also while keepalived is stopped or the file has an error. */
  lastConf(): KeepalivedConf | null;
  /** keepalived has reported a state, and `problems` last found it stopped. */
  onStarted(listener: () => void): void;
  stop(): Promise<void>;
}

/** What all traffic groups share. */
interface GroupHost {
  readonly fifo: VrrpFifo;
  readonly process: KeepalivedProcess;
  readonly watch: KeepalivedWatch;
  readonly addresses: LocalAddresses;
  readonly config: DaemonConfig;
  readonly logger: Logger;
}

interface JoinedGroup {
  readonly ports: GroupPorts;
  readonly trackFile: string;
  readonly effects: KeepalivedEffects;
  readonly writeError: () => Error | null;
  setVips(config: DaemonConfig): void;
  /** After each poll of keepalived. */
  poll(): void;
  stop(): void;
}

export async function joinVrrp(
  config: DaemonConfig,
  addresses: LocalAddresses,
  logger: Logger,
): Promise<JoinedVrrp> {
  const { vrrp } = config;
  if (vrrp === null) return withoutVrrp();
  const fifo = new VrrpFifo({ path: vrrp.fifo });
  fifo.setMaxListeners(2 * vrrp.groups.length + 4);
  fifo.on('badLine', (line) => logger.warn({ line }, 'Could not parse a line in the notify FIFO'));
  // It is opened again every second.
  let lastError = '';
  fifo.on('line', () => {
    lastError = '';
  });
  fifo.on('error', (err) => {
    if (err.message !== lastError) logger.error({ err }, 'The notify FIFO cannot be read');
    lastError = err.message;
  });
  await fifo.start();
  const process = new KeepalivedProcess();
  const watch = new KeepalivedWatch(
    vrrp.groups.map(({ trackFile }) => trackFile),
    process,
    new KeepalivedLoad(vrrp.fifo),
  );
  watch.poll();
  const host = {
    fifo,
    process,
    watch,
    addresses,
    logger,
    config,
  };
  const groups = new Map(vrrp.groups.map((group) => [group.name, joinGroup(group, vrrp, host)]));
  const checked = { process, watch, fifo, groups: [...groups.values()] };
  const poll = (): void => {
    watch.poll();
    for (const group of groups.values()) group.poll();
  };
  const startListeners: (() => void)[] = [];
  // keepalived may preempt three adverts after its start. So its file is read before the role machine gets its first state.
  fifo.prependListener('line', () => {
    if (watch.isRunning !== false) return;
    poll();
    for (const listener of startListeners) listener();
  });
  return {
    portsOf: (name) => {
      const group = groups.get(name);
      if (group === undefined) throw new TypeError(`no traffic group ${name}`);
      return group.ports;
    },
    follow: () => undefined,
    vips: () => watch.vips,
    readVips: () => {
      poll();
      return watch.vips;
    },
    setVips: (next) => {
      for (const group of groups.values()) group.setVips(next);
    },
    problems: () => {
      poll();
      const usesWeights = policyOf(vrrp.mode).electsWithoutQuorum;
      const options = { node: config.node.id, fifo: vrrp.fifo, usesWeights };
      return keepalivedProblems({ ...options, isTrial: !config.kernel.apply }, checked);
    },
    conf: () => watch.conf,
    lastConf: () => watch.lastConf,
    onStarted: (listener) => void startListeners.push(listener),
    stop: async () => {
      for (const group of groups.values()) group.stop();
      await fifo.stop();
    },
  };
}

function joinGroup(
  group: TrafficGroupOptions,
  { mode, groups, advertIntervalMs }: VrrpOptions,
  host: GroupHost,
): JoinedGroup {
  const { fifo: lines, watch, addresses, logger } = host;
  const instance = vrrpName(group, groups.length === 1);
  let [config, conf] = [host.config, watch.lastConf];
  const firstVips = vipsOf(config, conf, group.name);
  const virtualAddresses = firstVips.map(({ address }) => address);
  let source = addresses.virtual(firstVips);
  const present: AddressSource = { ...source, current: () => source.current() };
  const follower = new VrrpFollower({ instance, virtualAddresses }, { lines, addresses: present });
  const stopLogging = logChanges(group.name, follower, present, logger);
  const trackFile = new TrackFile({ path: group.trackFile });
  follower.start();
  // In `strict` only a lease counts, which nobody has who has just started (rule V8).
  const { electsWithoutQuorum } = policyOf(mode);
  const keepsValue = (): boolean => electsWithoutQuorum && follower.state === 'MASTER';
  const readinessSink = new TrackFileReadiness(
    { ...readinessDefaults, keepsValue: keepsValue() },
    { file: trackFile, mayAge: () => electsWithoutQuorum && watch.mayAge(group.trackFile) },
  );
  const [activity, meter] = [new VrrpActivity(follower), new PriorityMeter()];
  lines.on('line', (line) => meter.onLine(line, performance.now()));
  const observer = observeEffects(group.trackFile, trackFile, host);
  const setVips = (next: DaemonConfig): void => {
    [config, conf] = [next, watch.lastConf];
    const vips = vipsOf(config, conf, group.name);
    source = addresses.virtual(vips);
    follower.setVirtualAddresses(vips.map(({ address }) => address));
  };
  const poll = (): void => {
    if (conf !== watch.lastConf) setVips(config);
    const rule = watch.ruleOf(group.trackFile);
    const file = { value: trackFile.value(), ageMs: trackFile.ageMs() };
    meter.poll(
      rule,
      file,
      watch.isRunning === true && follower.state !== 'FAULT',
      performance.now(),
    );
    activity.advertIntervalMs = rule?.advertIntervalMs ?? advertIntervalMs;
    activity.failbackDelayMs = rule?.failbackDelayMs ?? activity.failbackDelayMs;
    activity.priority = meter.priority;
    observer.poll();
  };
  poll();
  return {
    ports: { activity, readinessSink },
    poll,
    setVips,
    trackFile: group.trackFile,
    effects: observer.effects,
    writeError: () => readinessSink.error,
    stop: () => {
      stopLogging();
      observer.stop();
      follower.stop();
      readinessSink.stopStarting();
      try {
        // A MASTER that could not hand its flows over keeps the VIPs.
        if (!keepsValue()) trackFile.close();
      } catch (err) {
        logger.error({ err, group: group.name }, 'Could not set the track file to 0');
      }
    },
  };
}

function observeEffects(
  path: string,
  file: TrackFile,
  { process, watch }: GroupHost,
): Pick<JoinedGroup, 'effects' | 'poll' | 'stop'> {
  const accesses = new FileAccessCounter(path);
  const effects = new KeepalivedEffects({
    ...{ file, accesses, process },
    isRefused: async ({ command }) =>
      watch.conf?.hasScriptSecurity === true && (await isRefusedProgram(command[0]!)),
  });
  const poll = (): void => {
    const isWorking = watch.isRunning === true && !process.isHung();
    effects.poll(isWorking, watch.scriptOf(path), performance.now());
  };
  return { effects, poll, stop: () => accesses.close() };
}

/** Those whose presence shows that this firewall is the group's MASTER. */
export function vipsOf(
  config: DaemonConfig,
  conf: KeepalivedConf | null,
  group: string,
): DaemonConfig['cluster']['virtualAddressPlacements'] {
  const { cluster, vrrp } = withMasterVips(config, conf);
  const own = vrrp?.groups.find(({ name }) => name === group)?.virtualAddresses;
  return cluster.virtualAddressPlacements.filter(({ address }) => own?.includes(address));
}

/** Logs each change of the VRRP state and of the VIPs on this firewall. @returns the way to stop */
function logChanges(
  group: string,
  follower: VrrpFollower,
  addresses: AddressSource,
  logger: Logger,
): () => void {
  follower.on('change', ({ state }, { state: before }) => {
    if (state !== before) logger.info({ group, state, before }, `The VRRP state is ${state}`);
  });
  let known = new Set<string>();
  const compare = (): void => {
    const [before, now] = [known, new Set(addresses.current())];
    known = now;
    for (const vip of new Set([...before, ...now])) {
      if (before.has(vip) === now.has(vip)) continue;
      logger.info(
        { group, vip },
        `This firewall ${now.has(vip) ? 'has' : 'no longer has'} the VIP ${vip}`,
      );
    }
  };
  compare();
  return addresses.onChange(compare);
}

/** The FIFO's lines of instances do not say of which group they are: with several groups they say nothing. */
function vrrpName({ instance: { kind, name } }: TrafficGroupOptions, isOnly: boolean): VrrpName {
  if (kind === 'INSTANCE') return { instance: name };
  return isOnly ? { group: name } : { group: name, instances: [] };
}

function withoutVrrp(): JoinedVrrp {
  const activity = new LeaderActivity();
  const ports = { activity, readinessSink: new PrivateReadiness() };
  return {
    portsOf: () => ports,
    follow: (consensus) => activity.follow(consensus),
    vips: () => null,
    readVips: () => null,
    setVips: () => undefined,
    problems: () => [],
    conf: () => null,
    lastConf: () => null,
    onStarted: () => undefined,
    stop: () => Promise.resolve(),
  };
}
