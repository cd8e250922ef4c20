import { releaseFreeMemory } from '@raftwall/netlink';
import type { DataChannel, FromDataThread, ToDataThread } from '@raftwall/replicator/data-loop';
import { withDeclaredVips } from '../config/declared-vips.ts';
import type { DaemonConfig } from '../config/options.ts';
import { DataThread } from '../data-thread/data-thread.ts';
import { LocalAddresses } from '../kernel/addresses.ts';
import { HostKernel } from '../kernel/host-kernel.ts';
import { AddressSignals } from '../kernel/route-signals.ts';
import { kernelOptions } from '../part-options.ts';
import { RulesetWatch } from '../rules/ruleset-watch.ts';
import { onBeat } from '../runtime/beat.ts';
import type { Logger } from '../runtime/logger.ts';
import { HostSteering, sidesOf } from '../steering/host-steering.ts';
import { type JoinedVrrp, joinVrrp } from '../vrrp/vrrp.ts';
import { blockConntrackd } from './conntrackd-block.ts';
import { HookRunner } from './hook-runner.ts';
import { removeStaleTables } from './own-tables.ts';
import { QueueKeeper } from './queue-keeper.ts';

const trimIntervalMs = 15_000;

/** The parts of a firewall that a witness lacks. */
export interface Host {
  readonly kernel: HostKernel;
  readonly thread: DataThread<ToDataThread, FromDataThread>;
  readonly dataChannel: DataChannel;
  readonly addresses: LocalAddresses;
  readonly ruleset: RulesetWatch;
  readonly vrrp: JoinedVrrp;
  readonly queueKeeper: QueueKeeper;
  readonly routeSink: AddressSignals | null;
  steering: HostSteering | null;
  readonly failoverManager: HookRunner | null;
}

export interface HostDependencies {
  readonly logger: Logger;
  readonly onFailure: (error: Error) => void;
  /** The script of the data thread. */
  readonly dataWorker: URL;
  /** Gets the way to stop each part that has started, also if a later one fails. */
  readonly stops: (() => Promise<unknown>)[];
}

export async function joinHost(
  config: DaemonConfig,
  dependencies: HostDependencies,
): Promise<Host> {
  const { logger, onFailure, stops } = dependencies;
  // In a trial the node leaves the traffic alone.
  const { apply } = config.kernel;
  const routeSink = apply && config.routing ? new AddressSignals(config.routing, logger) : null;
  stops.push(async () => routeSink?.stop());
  await routeSink?.start();
  await removeStaleTables(logger, sidesOf(config) !== null);
  stops.push(await blockConntrackd(config, logger));
  const kernel = new HostKernel(kernelOptions(config), { logger });
  stops.push(() => kernel.close());
  const dataChannel = await startDataThread(config, kernel, dependencies);
  const stopTrimming = onBeat(trimIntervalMs, releaseFreeMemory);
  stops.push(async () => stopTrimming());
  const addresses = new LocalAddresses(onFailure);
  stops.push(() => addresses.stop());
  const ruleset = new RulesetWatch();
  stops.push(async () => ruleset.stop());
  const { monitor } = addresses;
  const steered = { steering: await HostSteering.open(config, { monitor, ruleset, logger }) };
  stops.push(async () => steered.steering?.stop());
  const vrrp = await joinVrrp(config, addresses, logger);
  stops.push(() => vrrp.stop());
  if (steered.steering) steered.steering.config = withDeclaredVips(config, vrrp.lastConf());
  const failoverManager = apply && config.failover ? new HookRunner(config.failover) : null;
  stops.push(async () => failoverManager?.stop());
  // The cluster settings may replace the steering, and the newest one has to be stopped.
  return Object.assign(steered, {
    kernel,
    ruleset,
    addresses,
    vrrp,
    routeSink,
    failoverManager,
    ...dataChannel,
  });
}

async function startDataThread(
  config: DaemonConfig,
  kernel: HostKernel,
  { logger, onFailure, stops, dataWorker }: HostDependencies,
): Promise<Pick<Host, 'thread' | 'dataChannel' | 'queueKeeper'>> {
  const holdsArrivals = config.kernel.apply && config.replication?.asymmetric === true;
  kernel.applySettings();
  const thread = await DataThread.start<ToDataThread, FromDataThread>(
    dataWorker,
    { kernel: kernel.threadOptions, holdsArrivals },
    { onFailure, onListening: (bytes) => kernel.checkEventBuffer(bytes) },
  );
  stops.push(() => thread.stop());
  const queueKeeper = new QueueKeeper(holdsArrivals, { logger, onFailure, thread });
  stops.push(() => queueKeeper.stop());
  await queueKeeper.follow(config);
  kernel.noteNewEntries();
  const post = (message: ToDataThread): void => {
    if (message.kind === 'settings') thread.setPeers(message.settings.peers);
    thread.post(message);
  };
  return { thread, queueKeeper, dataChannel: { post, listen: (it) => thread.listen(it) } };
}
