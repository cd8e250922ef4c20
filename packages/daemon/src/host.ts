import type { FromPath, PathChannel, ToPath } from '@raftwall/replicator/data-path';
import { LocalAddresses } from './addresses.ts';
import type { DaemonConfig } from './config/options.ts';
import { blockConntrackd } from './conntrackd-block.ts';
import { DataThread } from './data-thread/data-thread.ts';
import { HookRunner } from './hook-runner.ts';
import { HostKernel } from './host-kernel.ts';
import type { Logger } from './logger.ts';
import { removeStaleTables } from './own-tables.ts';
import { kernelOptions, replicationOptions } from './part-options.ts';
import { explainQueueError, QueueKeeper } from './queue-keeper.ts';
import { queueSelectors } from './queue-selectors.ts';
import { AddressSignals } from './route-signals.ts';
import { RulesetWatch } from './ruleset-watch.ts';
import { HostSteering } from './steering/host-steering.ts';
import { type JoinedVrrp, joinVrrp } from './vrrp.ts';

/** The parts of a firewall that a witness lacks. */
export interface Host {
  readonly kernel: HostKernel;
  readonly thread: DataThread<ToPath, FromPath>;
  readonly dataPath: PathChannel;
  readonly addresses: LocalAddresses;
  readonly ruleset: RulesetWatch;
  readonly vrrp: JoinedVrrp;
  readonly queueKeeper: QueueKeeper | null;
  readonly routeSink: AddressSignals | null;
  readonly steering: HostSteering | null;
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
  // In shadow mode the node leaves the traffic alone.
  const { apply } = config.kernel;
  const routeSink = apply && config.routing ? new AddressSignals(config.routing, logger) : null;
  stops.push(async () => routeSink?.stop());
  await routeSink?.start();
  const sides = apply ? (config.steering ?? null) : null;
  await removeStaleTables(logger, sides !== null);
  stops.push(await blockConntrackd(config, logger));
  const kernel = new HostKernel(kernelOptions(config), { onFailure, logger });
  stops.push(() => kernel.close());
  const dataPath = await startDataPath(config, kernel, dependencies);
  const addresses = new LocalAddresses(onFailure);
  stops.push(() => addresses.stop());
  const steering = sides && new HostSteering(config, sides, addresses.monitor, logger);
  stops.push(async () => steering?.stop());
  await steering?.start();
  const vrrp = await joinVrrp(config, addresses, logger);
  stops.push(() => vrrp.stop());
  const ruleset = new RulesetWatch();
  stops.push(async () => ruleset.stop());
  const failoverManager = apply && config.failover ? new HookRunner(config.failover) : null;
  stops.push(async () => failoverManager?.stop());
  return { kernel, ruleset, addresses, vrrp, routeSink, steering, failoverManager, ...dataPath };
}

async function startDataPath(
  config: DaemonConfig,
  kernel: HostKernel,
  { logger, onFailure, stops, dataWorker }: HostDependencies,
): Promise<Pick<Host, 'thread' | 'dataPath' | 'queueKeeper'>> {
  const replication = replicationOptions(config);
  const selectors = config.kernel.apply ? queueSelectors(replication) : [];
  const holdsArrivals = config.kernel.apply && replication.asymmetric === true;
  const holdsReplies = selectors.length > 0;
  kernel.applySettings();
  try {
    const thread = await DataThread.start<ToPath, FromPath>(
      dataWorker,
      { kernel: kernel.threadOptions, holdsReplies, holdsArrivals },
      { onFailure, onListening: (bytes) => kernel.checkEventBuffer(bytes) },
    );
    stops.push(() => thread.stop());
    const { queueNumber } = thread;
    const parts = { logger, onFailure, ping: () => thread.ping() };
    const queueKeeper =
      queueNumber === null
        ? null
        : new QueueKeeper({ queueNumber, selectors, holdsArrivals }, parts);
    stops.push(async () => queueKeeper?.stop());
    await queueKeeper?.start();
    const post = (message: ToPath): void => {
      if (message.kind === 'settings') thread.setPeers(message.settings.peers);
      thread.post(message);
    };
    return { thread, queueKeeper, dataPath: { post, listen: (it) => thread.listen(it) } };
  } catch (error) {
    throw holdsReplies || holdsArrivals ? explainQueueError(error, holdsReplies) : error;
  }
}
