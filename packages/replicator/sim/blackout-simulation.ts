import { type FlowFields, FlowRecord } from '@raftwall/flow-table';
import { isClosedTcp, isOpenTcp } from '../src/replication/flows/tcp-tracking.ts';
import type { Connection } from './connection.ts';
import type { Machine } from './machine.ts';
import { unrecovered } from './recovery.ts';
import type { Host, Observer } from './sim-host.ts';
import { simTimeouts } from './sim-kernel.ts';
import type { SimulationReport } from './simulation.ts';
import { Site } from './site.ts';
import type { SiteKind } from './site-kinds.ts';
import { drawPlan, restoredAfterMs } from './site-plan.ts';
import { Violation, type World } from './world.ts';

const recoveryMsMax = 60_000;
const sizes = [
  [1, false],
  [1, true],
  [2, false],
  [2, true],
  [3, false],
] as const;

/** One run in which every machine loses power and its unsynced writes. They return in any order. */
export class BlackoutSimulation implements Observer {
  readonly #site: Site;
  /** By firewall: the connections that were open in its table when it lost power. */
  readonly #stored = new Map<Host, ReadonlySet<number>>();
  /** The TCP connections that have to go on, and those whose end the cluster has committed. */
  #old: readonly Connection[] = [];
  #ended: readonly Connection[] = [];
  /** A firewall that has lost power before the others. */
  #stale: Machine | undefined;
  #cutAtMs = Number.POSITIVE_INFINITY;
  #outageMs = 0;
  #isRefused = false;

  constructor(world: World, kind: SiteKind) {
    const [firewalls, hasWitness] = world.random.pick(sizes);
    const plan = { ...drawPlan(world.random, kind), firewalls, hasWitness };
    this.#site = new Site(world, plan, () => this);
  }

  /** @throws {Error} The first violation of an invariant. */
  async run(): Promise<SimulationReport> {
    const { world } = this.#site;
    await world.run(() => this.#script());
    return { coverage: [...world.coverage], recoveryMsMax: 0, virtualMs: world.nowMs };
  }

  onCreated(host: Host, flow: FlowFields): void {
    const { world, clients } = this.#site;
    const connection = clients.all[flow.mark - 1]!;
    if (world.nowMs < this.#cutAtMs || connection.openedAtMs > this.#cutAtMs) return;
    if (this.#isRefused) world.fail(`stale: ${host.id} restores ${connection} by a wrong clock`);
    if (this.#hasExpired(connection) && host.instances[connection.endpoint.group]!.hasVip)
      world.fail(`stale: ${host.id} has the VIP, and creates ${connection}, which has expired`);
    if (!this.#site.machine(host.id).isRestoring) return;
    if (!this.#stored.get(host)!.has(connection.id) && this.#ended.includes(connection))
      world.fail(`stale: ${host.id} restores ${connection}, whose end it has stored`);
    const endMs = this.#cutAtMs + 1_000 * (simTimeouts.udpStreamSeconds + 1);
    if (!connection.endpoint.isTcp && world.nowMs + 1_000 * flow.timeoutSeconds > endMs)
      world.fail(`stale: ${host.id} gives ${connection} the time of the outage back`);
  }

  onVip(host: Host, group: number): void {
    const restore = this.#site.machine(host.id).daemon?.member.parts.firewall?.restore;
    if (
      host.instances[group]!.hasVip &&
      host !== this.#stale &&
      restore?.status?.outcome === 'restored'
    )
      this.#expectOld(host, group);
  }

  onDeleted(host: Host, { flow }: { readonly flow: FlowFields }): void {
    host.world.trace?.(host.id, `raftwalld deletes #${flow.mark}`);
  }

  onStart(): void {}
  onApplied(): void {}
  onReleased(): void {}
  onPowerLoss(): void {}

  async #script(): Promise<void> {
    const { world, plan, machines, firewalls, clients, segments } = this.#site;
    const { random, coverage } = world;
    world.trace?.('site', JSON.stringify(plan));
    coverage.add(`${machines.length} members`);
    for (const machine of machines) machine.boot();
    await this.#recover();
    // Preemption and the first resync are over by then.
    await world.sleep(6_000);
    clients.start();
    await world.sleep(random.between(3_000, 8_000));
    if (machines.length > 2 && random.chance(0.4)) {
      this.#stale = firewalls.find(({ instances }) => instances.every((it) => !it.hasVip));
      if (this.#stale) this.#cut(this.#stale);
      coverage.add('stale disk');
      await world.sleep(random.between(5_000, 12_000));
    }
    await this.#blackOut();
    for (const machine of random.shuffle([...machines])) {
      void machine.bootInOrder();
      await world.sleep(random.between(0, random.pick([100, 8_000])));
    }
    await this.#recover();
    for (const group of segments.keys()) this.#expectOld(this.#site.owners(group)[0]!, group);
    for (const { id, conntrack } of firewalls) {
      const isOpen = (it: Connection): boolean =>
        [...conntrack.entries].some(({ flow }) => flow.mark === it.id && isOpenTcp(flow));
      const returned =
        this.#ended.find(isOpen) ??
        clients.all.find((it) => this.#hasExpired(it) && it.entryIn(conntrack));
      if (returned) world.fail(`stale: ${returned} is open again on ${id}`);
    }
  }

  async #blackOut(): Promise<void> {
    const { world, machines, clients } = this.#site;
    const { random, coverage } = world;
    const isOld = (it: Connection): boolean =>
      it.endpoint.isTcp && world.nowMs - it.openedAtMs > restoredAfterMs;
    const deleted = [...clients.open].filter(isOld).slice(0, 1);
    for (const connection of deleted) {
      const { conntrack } = this.#site.owners(connection.endpoint.group)[0]!;
      conntrack.destroy(connection.entryIn(conntrack)!, 4_711);
      clients.abandon(connection);
    }
    await world.sleep(random.between(0, 1_200));
    const powered = machines.filter(({ hasPower }) => hasPower);
    for (const machine of powered) this.#cut(machine);
    this.#cutAtMs = world.nowMs;
    this.#ended = [...deleted, ...clients.closed.keys()].filter(
      (it) => isOld(it) && powered.every((machine) => !this.#stored.get(machine)!.has(it.id)),
    );
    this.#isRefused = random.chance(0.15);
    this.#old = this.#isRefused ? [] : [...clients.open].filter(isOld);
    if (this.#isRefused) {
      const jumpMs = random.pick([-3_600_000, 901_000]);
      for (const machine of machines) machine.clockJumpMs = jumpMs;
      coverage.add(jumpMs < 0 ? 'clock behind' : 'long outage');
    }
    if (this.#old.length > 0 && this.#ended.length > 0) coverage.add('open and ended connections');
    this.#outageMs = random.between(500, 30_000);
    await world.sleep(this.#outageMs);
  }

  #hasExpired({ endpoint, openedAtMs }: Connection): boolean {
    return (
      !endpoint.isTcp &&
      openedAtMs < this.#cutAtMs &&
      this.#outageMs > 1_000 * simTimeouts.udpStreamSeconds
    );
  }

  #cut(machine: Machine): void {
    const { table } = machine.daemon!;
    const [open, row] = [new Set<number>(), new FlowRecord()];
    table.forEachPage(0, Number.MAX_SAFE_INTEGER, (slot) => {
      table.read(slot, row);
      if (!isClosedTcp(row)) open.add(row.mark);
    });
    this.#stored.set(machine, open);
    machine.world.trace?.(machine.id, 'FAULT power-loss');
    machine.losePower();
  }

  /** A firewall with a stale disk may have given away the NAT port of a connection that it never had. */
  #expectOld({ id, conntrack }: Host, group: number): void {
    const { world, clients } = this.#site;
    for (const it of this.#old) {
      if (it.endpoint.group !== group || !clients.open.has(it) || it.entryIn(conntrack)) continue;
      const isUnknown = this.#stale !== undefined && !this.#stored.get(this.#stale)!.has(it.id);
      world.violate(`restore: ${id} has the VIP, and lacks ${it}`, {
        'lost: NAT port':
          isUnknown && clients.all.slice(it.id).some(({ replyKey }) => replyKey === it.replyKey),
      });
    }
  }

  async #recover(): Promise<void> {
    if (!(await this.#site.world.until(() => unrecovered(this.#site) === null, recoveryMsMax)))
      throw new Violation(`recovery: ${unrecovered(this.#site)}`);
  }
}
