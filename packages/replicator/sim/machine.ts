import { MemoryLogStore, MemorySnapshotStore, type SimNetwork } from 'raft-ts/testing';
import { formatAddress } from '../src/base/address.ts';
import { ConntrackModel } from './conntrack-model.ts';
import { VrrpInstance, type VrrpSegment } from './keepalived-model.ts';
import { NetworkModel } from './paths/network-model.ts';
import type { Segments } from './paths/segment.ts';
import type { MemberPorts } from './sim-connections.ts';
import { SimDaemon } from './sim-daemon.ts';
import type { Disk, Host, Observer } from './sim-host.ts';
import { SimProcess } from './sim-process.ts';
import { SimSteering } from './sim-steering.ts';
import { addressOf, groupNameOf, numberOf, type SitePlan, vipOf } from './site-plan.ts';
import type { World } from './world.ts';

/** What the machines of a site share. */
export interface Surroundings extends Pick<Host, 'deadHosts' | 'differences'> {
  readonly world: World;
  readonly plan: SitePlan;
  readonly network: SimNetwork;
  readonly observer: Observer;
  readonly segments: readonly VrrpSegment[];
  readonly networks: Segments;
  readonly memberPorts: MemberPorts;
  readonly byMac: Map<string, SimSteering>;
}

/** A firewall or a witness: its disk, kernel, keepalived and raftwalld. */
export class Machine implements Host {
  readonly id: string;
  readonly isWitness: boolean;
  readonly world: World;
  readonly plan: SitePlan;
  readonly network: SimNetwork;
  readonly observer: Observer;
  readonly memberPorts: MemberPorts;
  readonly deadHosts: Host['deadHosts'];
  readonly differences: Host['differences'];
  readonly instances: readonly VrrpInstance[];
  readonly steering: SimSteering;
  readonly paths: NetworkModel;
  boots = 0;
  hasPower = false;
  disk: Disk;
  conntrack: ConntrackModel;
  daemon: SimDaemon | null = null;
  keepalived: SimProcess | null = null;
  /** Added to each fdatasync. */
  diskStallMs = 0;
  clockJumpMs = 0;
  readonly deadLinks = new Set<string>();
  readonly vipTimes = new Map<string, number>();
  readonly reported = new Set<number>();

  constructor(id: string, joins: boolean, site: Surroundings) {
    const { world, plan } = site;
    this.id = id;
    this.isWitness = id.startsWith('w');
    this.world = world;
    this.plan = plan;
    this.network = site.network;
    this.memberPorts = site.memberPorts;
    this.deadHosts = site.deadHosts;
    this.differences = site.differences;
    this.observer = site.observer;
    this.steering = new SimSteering(id, world, site.byMac);
    this.paths = new NetworkModel(this, site.networks);
    this.disk = this.newDisk(joins);
    this.conntrack = new ConntrackModel(world.clock);
    const segments = this.isWitness ? [] : site.segments;
    this.instances = segments.map((segment, group) => this.#makeInstance(segment, group));
  }

  addresses(): readonly string[] {
    const vips = this.instances.flatMap(({ hasVip }, group) => (hasVip ? vipOf(group) : []));
    return [addressOf(this.id), ...(this.plan.paths ? this.paths.addresses : []), ...vips];
  }

  newDisk(joins: boolean): Disk {
    const delay = (commit: () => void): void => {
      this.daemon?.process.setTimer(this.diskStallMs + this.world.random.between(0.2, 4), commit);
    };
    const [log, snapshots] = [new MemoryLogStore(delay), new MemorySnapshotStore(delay)];
    return { joins, log, snapshots, stamp: null, tenures: null, savedPages: [], checkpoint: null };
  }

  /** Does nothing if it runs. */
  startDaemon(): void {
    if (this.daemon !== null) return;
    this.world.trace?.(this.id, 'raftwalld starts');
    this.memberPorts.set(this.id, null);
    const daemon = new SimDaemon(this);
    this.daemon = daemon;
    daemon.process.setTimer(this.world.random.between(10, 400), () => void daemon.start());
  }

  killDaemon(): void {
    if (this.daemon === null) return;
    this.world.trace?.(this.id, 'raftwalld is gone');
    this.daemon.connections?.close();
    this.daemon.process.kill();
    this.daemon = null;
    this.conntrack.listener = null;
    this.steering.onDaemonGone();
    this.network.disconnect(this.id);
    this.disk.log.crash(this.world.random.pick(['lost', 'hard-state', 'kept'] as const));
    this.disk.snapshots.crash();
  }

  /** Does nothing if it runs. */
  startKeepalived(): void {
    if (this.keepalived !== null) return;
    this.keepalived = new SimProcess(this.world.clock);
    for (const instance of this.instances) instance.start(this.keepalived);
  }

  /** Does nothing unless it runs. */
  stopKeepalived(): void {
    if (this.keepalived === null) return;
    for (const instance of this.instances) instance.stop();
    this.killKeepalived();
  }

  /** Its VIPs stay. */
  killKeepalived(): void {
    this.keepalived?.kill();
    this.keepalived = null;
  }

  losePower(): void {
    this.memberPorts.delete(this.id);
    this.killDaemon();
    this.killKeepalived();
    for (const instance of this.instances) instance.reset();
    this.conntrack = new ConntrackModel(this.world.clock);
    this.vipTimes.clear();
    this.steering.flush();
    this.boots += 1;
    this.hasPower = false;
  }

  boot(): void {
    this.hasPower = true;
    this.startDaemon();
    this.startKeepalived();
  }

  get isRestoring(): boolean {
    const { daemon } = this;
    return (
      !daemon?.consensus || daemon.member.parts.firewall?.restore?.status?.outcome === 'running'
    );
  }

  /** As under systemd, keepalived and the routing daemon start when raftwalld is up. */
  async bootInOrder(): Promise<void> {
    this.startDaemon();
    await this.world.until(() => !this.isRestoring, 20_000);
    this.boot();
  }

  #makeInstance(segment: VrrpSegment, group: number): VrrpInstance {
    const { id, plan } = this;
    const isGated = plan.mode === 'strict';
    const priority = isGated ? 254 - numberOf(id) : (plan.priorities[id] ?? 100);
    const name = plan.groups === 1 ? id : `${id}/${groupNameOf(group)}`;
    const timing = plan.isFast ? { advertMs: 20, weight: 60 } : { advertMs: 300, weight: 20 };
    const options = { name, address: numberOf(id), priority, isGated, ...timing };
    const instance = new VrrpInstance(options, segment, this.world);
    if (plan.paths) instance.network = this.paths;
    instance.onState = () => this.daemon?.onState(group);
    instance.onVip = () => {
      if (instance.hasVip) this.vipTimes.set(vipOf(group), this.world.nowMs);
      else this.vipTimes.delete(vipOf(group));
      if (!instance.hasVip && plan.masquerades) this.#destroyMasqueraded(vipOf(group));
      this.daemon?.onVip(group);
      this.observer.onVip(this, group);
    };
    return instance;
  }

  #destroyMasqueraded(vip: string): void {
    for (const entry of this.conntrack.entries) {
      const { family, replyDestination } = entry.flow;
      if (entry.isOwn && formatAddress(family, replyDestination) === vip) {
        this.conntrack.destroy(entry);
      }
    }
  }
}
