import { rmSync } from 'node:fs';
import { expect } from 'vitest';
import type { Cluster } from '../../src/index.ts';
import { DROP_INVALID_INPUT } from '../../src/ruleset.ts';
import { instance, KEEPALIVED } from '../setup/conntrackd-pair.ts';
import { Machine } from '../setup/machine.ts';
import type { Monitor } from './monitor.ts';

export const rules = {
  extra: [DROP_INVALID_INPUT, '-A INPUT -i mgmt -p tcp --dport 7680 -j ACCEPT'],
};

/** A cluster as `init` and `join` make it. Its API listens on all addresses, and Prometheus reaches only the management network. */
export class WatchedSite {
  readonly cluster: Cluster;
  readonly #monitor: Monitor;
  readonly #number: number;
  readonly #unplug = new Map<number, () => Promise<void>>();

  constructor(cluster: Cluster, monitor: Monitor, number: number) {
    this.cluster = cluster;
    this.#monitor = monitor;
    this.#number = number;
  }

  machine(index: number): Machine {
    return new Machine(this.cluster, index);
  }

  /** @param order the firewalls by falling VRRP priority @returns what `api-token create` prints */
  async form(
    name: string,
    order: readonly number[],
  ): Promise<{ scrapeConfig: string; ca: string }> {
    const first = this.machine(order[0]!);
    for (const [at, index] of order.entries()) {
      const it = this.machine(index);
      const lines = `state BACKUP\npriority ${110 - 5 * at}`;
      it.write(
        KEEPALIVED,
        `vrrp_sync_group G1 {\n  group {\n    VI_0\n    VI_1\n  }\n}\n${instance(0, lines)}${instance(1, lines)}`,
      );
      await this.#plug(index);
      const command = at === 0 ? ['init', '--name', name] : ['join', await first.token()];
      await it.raftwall(...command, ...it.own, '--api', '0.0.0.0');
      await this.expectMaster(order[0]!);
    }
    await this.expectHealthy(order[0]!);
    return JSON.parse(await first.raftwall('api-token', 'create', '--json'));
  }

  async expectMaster(index: number): Promise<void> {
    await expect.poll(() => this.cluster.holder?.id, { timeout: 60_000 }).toBe(`fw${index}`);
  }

  async expectHealthy(index: number): Promise<void> {
    const health = async () => ({
      planned: undefined,
      ...(await this.machine(index).status()).health,
    });
    await expect
      .poll(health, { timeout: 60_000, interval: 1_000 })
      .toMatchObject({ problems: [], sessionsSafe: true, planned: undefined });
  }

  async cutPower(index: number): Promise<void> {
    await this.cluster.firewall(`fw${index}`).powerLoss();
    await this.#unplug.get(index)!();
  }

  async shutDown(index: number): Promise<void> {
    for (const unit of ['raftwalld', 'keepalived'])
      await this.machine(index).systemctl('stop', unit);
    await this.cutPower(index);
  }

  async boot(index: number): Promise<void> {
    const firewall = this.cluster.firewall(`fw${index}`);
    await this.cluster.topology.removeFirewall(index, firewall.namespace);
    await firewall.boot();
    await this.#plug(index);
    const it = this.machine(index);
    for (const name of ['run/keepalived.pid', 'run/vrrp.pid', 'var/lib/raftwall/keepalived/ready'])
      rmSync(it.path(name), { force: true });
    await it.systemctl('start', 'raftwalld');
    await expect.poll(() => it.status(), { timeout: 30_000, interval: 500 }).toBeDefined();
    await it.systemctl('start', 'keepalived');
  }

  /** With the port of the API. */
  instance(index: number): string {
    return `${this.#address(index)}:7680`;
  }

  #address(index: number): string {
    return `192.168.200.${10 * this.#number + index}`;
  }

  async #plug(index: number): Promise<void> {
    const { namespace } = this.machine(index);
    this.#unplug.set(index, await this.#monitor.plug(namespace, this.#address(index)));
  }
}
