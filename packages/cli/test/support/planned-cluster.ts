import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { DaemonConfig } from '@raftwall/daemon/config';
import type { ClusterSettings, PriorityBand } from '@raftwall/daemon/setup';
import { priorityRuleOf, readKeepalivedConf } from '@raftwall/keepalived/conf';
import { inspectMachine, type Machine } from '../../src/setup/machine.ts';
import { type Plan, planFirewall, planNode, readKeepalived } from '../../src/setup/plan.ts';
import type { Placement } from '../../src/setup/priorities.ts';
import { placeAgain, placeMember } from '../../src/setup/realignment.ts';
import { vrrpSettings } from '../../src/setup/vrrp-settings.ts';
import { wholeConf } from './whole-conf.ts';

/** A firewall on which the setup commands change keepalived.conf, and nothing else. */
export class PlannedFirewall {
  readonly id: string;
  readonly machine: Machine;
  config!: DaemonConfig;
  bands: readonly PriorityBand[] = [];
  isReady = true;
  #sections!: ClusterSettings['sections'];

  private constructor(id: string, machine: Machine) {
    this.id = id;
    this.machine = machine;
  }

  static async create(directory: string, n: number): Promise<PlannedFirewall> {
    const machine = await inspectMachine({ root: join(directory, `fw${n}`) });
    mkdirSync(dirname(machine.keepalivedFile), { recursive: true });
    return new PlannedFirewall(`fw${n}`, { ...machine, isKeepalivedRunning: false });
  }

  get text(): string {
    return readFileSync(this.machine.keepalivedFile, 'utf8');
  }

  set text(text: string) {
    writeFileSync(this.machine.keepalivedFile, text);
  }

  /** With raftwall's lines in place of their includes. */
  get whole(): string {
    return wholeConf(this.machine.keepalivedFile);
  }

  get trackFile(): string {
    return this.config.vrrp!.groups[0]!.trackFile;
  }

  /** As `status` shows it. */
  get placement(): Placement | undefined {
    const rule = priorityRuleOf(readKeepalivedConf(this.machine.keepalivedFile), this.trackFile);
    if (rule === null) return undefined;
    return { ready: Math.min(254, ...rule.readyPriorities.values()), weight: rule.fileWeight };
  }

  /** `join`, or without an issuer `init`. */
  async setUp(
    issuer?: PlannedFirewall,
    isBackup = false,
    addresses = this.machine.addresses,
  ): Promise<void> {
    const machine = { ...this.machine, addresses, isKeepalivedRunning: isBackup };
    const found = issuer
      ? issuer.#sections
      : vrrpSettings(readKeepalived(machine, this.id)!, machine).sections;
    this.#sections = { ...found, cluster: { ...found.cluster, name: 'edge' } };
    const settings = {
      sections: this.#sections,
      bands: issuer?.bands ?? [],
      isKeepalivedGenerated: false,
    };
    const voters = issuer ? [{ id: issuer.id, address: '127.0.0.2:7650' }] : [];
    const own = { id: this.id, address: '127.0.0.1:7650', apiListen: '127.0.0.1:7680' };
    this.#apply(await planNode(settings, { ...own, isWitness: false, voters }, machine));
  }

  /** A repeated `init`, `join` or `up`. */
  async repeat(): Promise<void> {
    const tuning = { bands: this.bands, place: placeAgain };
    this.#apply(await planFirewall(this.config, tuning, this.machine, false));
  }

  /** `keepalived-update`. @param cluster The MASTER first. */
  async update(cluster: readonly PlannedFirewall[]): Promise<void> {
    const peers = cluster
      .map(({ id, isReady, placement }, i) => ({ id, isReady, placement, isActive: i === 0 }))
      .filter(({ id }) => id !== this.id);
    const addresses = cluster[0] === this ? this.config.cluster.virtualAddresses : [];
    const tuning = { bands: this.bands, place: placeMember(() => peers) };
    this.#apply(await planFirewall(this.config, tuning, { ...this.machine, addresses }, false));
  }

  #apply({ config, bands, keepalivedChanges }: Plan): void {
    [this.config, this.bands] = [config, bands];
    for (const { path, after } of keepalivedChanges) {
      mkdirSync(dirname(path), { recursive: true });
      writeFileSync(path, after);
    }
  }
}

export function plannedFirewalls(directory: string, count: number): Promise<PlannedFirewall[]> {
  return Promise.all(
    Array.from({ length: count }, (_, i) => PlannedFirewall.create(directory, i + 1)),
  );
}
