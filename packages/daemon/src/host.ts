import { LocalAddresses } from './addresses.ts';
import type { DaemonConfig } from './config/options.ts';
import { blockConntrackd } from './conntrackd-block.ts';
import type { Logger } from './logger.ts';
import { NetlinkKernel } from './netlink-kernel.ts';
import { removeStaleTables } from './own-tables.ts';
import { kernelOptions, replicationOptions } from './part-options.ts';
import { type NetlinkReplyQueue, openReplyQueue } from './reply-queue.ts';
import { AddressSignals } from './route-signals.ts';
import { RulesetWatch } from './ruleset-watch.ts';
import { type JoinedVrrp, joinVrrp } from './vrrp.ts';

/** The parts of a firewall that a witness lacks. */
export interface Host {
  readonly kernel: NetlinkKernel;
  readonly addresses: LocalAddresses;
  readonly ruleset: RulesetWatch;
  readonly vrrp: JoinedVrrp;
  readonly replyQueue: NetlinkReplyQueue | null;
  readonly routeSink: AddressSignals | null;
}

export interface HostDependencies {
  readonly logger: Logger;
  readonly onFailure: (error: Error) => void;
  /** Gets the way to stop each part that has started, also if a later one fails. */
  readonly stops: (() => Promise<unknown>)[];
}

export async function joinHost(
  config: DaemonConfig,
  { logger, onFailure, stops }: HostDependencies,
): Promise<Host> {
  // In shadow mode the node leaves the traffic alone.
  const { apply } = config.kernel;
  const routeSink = apply && config.routing ? new AddressSignals(config.routing, logger) : null;
  stops.push(async () => routeSink?.stop());
  await routeSink?.start();
  await removeStaleTables(logger);
  stops.push(await blockConntrackd(config, logger));
  const kernel = new NetlinkKernel(kernelOptions(config), { onFailure, logger });
  stops.push(() => kernel.close());
  const replyQueue = apply
    ? await openReplyQueue(replicationOptions(config), logger, onFailure)
    : null;
  stops.push(async () => replyQueue?.stop());
  const addresses = new LocalAddresses(onFailure);
  stops.push(() => addresses.stop());
  const vrrp = await joinVrrp(config, addresses, logger);
  stops.push(() => vrrp.stop());
  const ruleset = new RulesetWatch();
  stops.push(async () => ruleset.stop());
  return { kernel, ruleset, addresses, vrrp, replyQueue, routeSink };
}
