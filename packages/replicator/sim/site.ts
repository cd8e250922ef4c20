import { crc32 } from 'node:zlib';
import { type NetworkFaults, SimNetwork } from 'raft-ts/testing';
import type { Problem } from '../src/views/health.ts';
import { Clients } from './clients.ts';
import { VrrpSegment } from './keepalived-model.ts';
import { Machine } from './machine.ts';
import { newSegments, type Segments } from './paths/segment.ts';
import type { MemberPorts } from './sim-connections.ts';
import type { Observer } from './sim-host.ts';
import type { SimSteering } from './sim-steering.ts';
import { foundersOf, type SitePlan } from './site-plan.ts';
import type { World } from './world.ts';

export const soundNetwork: NetworkFaults = {
  lossRate: 0,
  duplicateRate: 0,
  // As over TCP, messages keep their order.
  delayMsMin: 0.3,
  delayMsMax: 0.3,
  straggleRate: 0,
};

/** The machines of a cluster, their links and their clients. */
export class Site {
  readonly world: World;
  readonly plan: SitePlan;
  readonly network: SimNetwork;
  readonly segments: readonly VrrpSegment[];
  readonly networks: Segments = newSegments();
  readonly byMac = new Map<string, SimSteering>();
  readonly memberPorts: MemberPorts = new Map();
  readonly deadHosts = new Set<string>();
  readonly differences: Problem[] = [];
  readonly clients: Clients;
  readonly observer: Observer;
  /** The members. */
  readonly machines: Machine[];

  constructor(world: World, plan: SitePlan, observe: (site: Site) => Observer) {
    this.world = world;
    this.plan = plan;
    this.network = new SimNetwork(soundNetwork, world.clock, world.random);
    this.network.onSend = (message) => {
      if ('data' in message) this.#addToChecksum(message.data);
      if ('entries' in message) for (const { data } of message.entries) this.#addToChecksum(data);
    };
    const length = plan.mode === null ? 0 : plan.groups;
    this.segments = Array.from({ length }, () => new VrrpSegment());
    this.clients = new Clients({
      world,
      plan,
      route: (it) => this.#route(it),
      isSplit: (it) => this.machines.filter(({ instances }) => instances[it]?.hasVip).length > 1,
    });
    this.observer = observe(this);
    this.machines = foundersOf(plan).map((id) => new Machine(id, false, this));
    this.#collectGarbage();
  }

  get firewalls(): readonly Machine[] {
    return this.machines.filter(({ isWitness }) => !isWitness);
  }

  machine(id: string): Machine {
    const found = this.machines.find((machine) => machine.id === id);
    if (found === undefined) throw new TypeError(`${id} is no machine of this site`);
    return found;
  }

  /** The firewalls that have the group's VIP on a working link. */
  owners(group: number): readonly Machine[] {
    return this.machines.filter(({ instances }) => {
      const instance = instances[group];
      return instance?.hasVip && instance.isLinkUp;
    });
  }

  /** Of two owners the clients mostly use the one that sent gratuitous ARP last. */
  #route(group: number): Machine | null {
    const owners = this.owners(group);
    const { announced } = this.segments[group]!;
    const isStray = owners.length > 1 && this.world.random.chance(0.2);
    const wanted = owners.find(({ instances }) => (instances[group] === announced) !== isStray);
    const owner = wanted ?? owners[0];
    return owner?.conntrack.hasRuleset ? owner : null;
  }

  #addToChecksum(data: Uint8Array): void {
    if (data.length > 0) this.world.checksum = crc32(data, this.world.checksum);
  }

  #collectGarbage(): void {
    for (const { conntrack } of this.machines) conntrack.collectGarbage();
    this.world.clock.setTimer(1_000, () => this.#collectGarbage());
  }
}
