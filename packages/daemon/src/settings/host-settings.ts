import { isDeepStrictEqual } from 'node:util';
import type { KeepalivedConf } from '@raftwall/keepalived/conf';
import { deleteTable } from '@raftwall/netlink';
import { STEERING_FAMILIES, STEERING_TABLE } from '@raftwall/netlink/constants';
import { prepareRules, type Replicator } from '@raftwall/replicator';
import { withDeclaredInterval } from '../config/declared-interval.ts';
import { withDeclaredVips } from '../config/declared-vips.ts';
import type { DaemonConfig } from '../config/options.ts';
import type { Host } from '../host/host.ts';
import { kernelOptions, liveOptions, replicationOptions } from '../part-options.ts';
import type { Logger } from '../runtime/logger.ts';
import { inSlices } from '../runtime/pacing.ts';
import { HostSteering, sidesOf } from '../steering/host-steering.ts';
import { vipsOf } from '../vrrp/vrrp.ts';

/** Checks and applies the cluster settings on a running firewall, apart from the sets. */
export class HostSettings {
  readonly #host: Host;
  readonly #replicator: Replicator;
  readonly #logger: Logger;
  /** The steering and the replicator have the VIPs of both. */
  #applied: { readonly config: DaemonConfig; readonly conf: KeepalivedConf | null };

  constructor(config: DaemonConfig, host: Host, replicator: Replicator, logger: Logger) {
    this.#applied = { config, conf: null };
    this.#host = host;
    this.#replicator = replicator;
    this.#logger = logger;
  }

  /** @returns warnings @throws {Error} If the configuration cannot work on this machine. */
  async check(running: DaemonConfig, config: DaemonConfig): Promise<readonly string[]> {
    await this.#host.queueKeeper.check(config);
    const ruleInputs = (it: DaemonConfig): unknown => [sidesOf(it), it.cluster.virtualAddresses];
    if (!isDeepStrictEqual(ruleInputs(running), ruleInputs(config))) {
      const steering = await this.#openSteering(config);
      const error = await steering?.check().finally(() => steering.stop());
      if (error) throw new Error(`steering: ${error}`);
    }
    return this.#checkVips(running, config);
  }

  /** The steps that can fail come first. */
  async apply(config: DaemonConfig): Promise<void> {
    const host = this.#host;

    await inSlices(prepareRules(replicationOptions(config)));
    await host.thread.setEventFilter(kernelOptions(config));
    await this.#steer(config);
    await host.queueKeeper.follow(config);
    host.vrrp.setVips(config);
    this.#reconfigure(config);
    await host.thread.ping();
    await host.queueKeeper.removeUnused();
  }

  /** keepalived.conf may have other VIPs, or another advert interval, now. */
  poll(): void {
    const { config, conf } = this.#applied;
    const newest = this.#host.vrrp.lastConf();
    if (newest === conf) return;
    const isSame = isDeepStrictEqual(withDeclared(config, conf), withDeclared(config, newest));
    if (isSame) this.#applied = { config, conf: newest };
    else this.#reconfigure(config);
  }

  #reconfigure(config: DaemonConfig): void {
    const { vrrp, steering } = this.#host;
    this.#applied = { config, conf: vrrp.lastConf() };
    const whole = withDeclared(config, vrrp.lastConf());
    if (steering !== null) steering.config = whole;
    this.#replicator.reconfigure(liveOptions(whole));
  }

  #openSteering(config: DaemonConfig): Promise<HostSteering | null> {
    const { addresses, ruleset, vrrp } = this.#host;
    const host = { monitor: addresses.monitor, ruleset, logger: this.#logger };
    return HostSteering.open(withDeclaredVips(config, vrrp.lastConf()), host);
  }

  async #steer(config: DaemonConfig): Promise<void> {
    const host = this.#host;
    const old = host.steering;
    if (isDeepStrictEqual(old?.sides ?? null, sidesOf(config))) return;
    host.steering = await this.#openSteering(config);
    this.#replicator.parts.firewall!.setSteering(host.steering);
    await old?.stop();
    if (host.steering === null)
      for (const family of STEERING_FAMILIES) await deleteTable(STEERING_TABLE, family);
  }

  /** A node takes the presence of a VIP for the state MASTER, so a wrong list would change the roles. */
  #checkVips(running: DaemonConfig, config: DaemonConfig): readonly string[] {
    const { addresses, vrrp } = this.#host;
    // A script changes keepalived.conf and the settings within a moment.
    const listed = vrrp.readVips();
    const isKept = (vip: string): boolean | undefined =>
      listed?.some(({ address }) => address === vip);
    const added = config.cluster.virtualAddresses.filter(
      (it) => !running.cluster.virtualAddresses.includes(it),
    );
    for (const { name } of config.vrrp?.groups ?? []) {
      const vips = vipsOf(config, vrrp.lastConf(), name);
      if (isDeepStrictEqual(vips, vipsOf(running, vrrp.lastConf(), name))) continue;
      const present = addresses.virtual(vips).current();
      const isMaster = vrrp.portsOf(name).activity.mastering;
      if (isMaster && present.length === 0)
        throw new Error(
          'cluster.virtualAddresses: this MASTER has none of the VIPs. Keep one that it has, or change keepalived.conf first',
        );
      const isMoved = (vip: string): boolean => isMaster && (isKept(vip) ?? true);
      const own = present.find((it) => added.includes(it) && !isMoved(it));
      if (own !== undefined)
        throw new Error(
          `cluster.virtualAddresses: ${own} is an address of this firewall, which keepalived does not move`,
        );
    }
    return added
      .filter((vip) => isKept(vip) === false)
      .map((vip) => `${vip} is not in keepalived.conf yet. Add it there, and reload keepalived`);
  }
}

function withDeclared(config: DaemonConfig, conf: KeepalivedConf | null): DaemonConfig {
  return withDeclaredInterval(withDeclaredVips(config, conf), conf);
}
