import { Connection } from '../connection.ts';
import type { Machine } from '../machine.ts';
import type { Host, Observer } from '../sim-host.ts';
import { Site } from '../site.ts';
import type { SitePlan } from '../site-plan.ts';
import { Violation, type World } from '../world.ts';

const lookMs = 50;

/** A site with path checks, and a record of where its traffic went. */
export class PathSite implements Observer {
  readonly site: Site;
  readonly world: World;
  /** The firewalls that have become active, in order. */
  readonly moves: string[] = [];
  /** Each failure that a firewall has found, as `fw2 interface wan`. */
  readonly failures = new Set<string>();
  /** The time in which no firewall that works had the traffic. */
  outageMs = 0;
  readonly #connections: Connection[] = [];
  #active = { epoch: 0, node: '' };

  constructor(world: World, plan: SitePlan) {
    this.world = world;
    this.site = new Site(world, plan, () => this);
  }

  /** The last firewall to become active. */
  get active(): Machine {
    return this.site.machine(this.#active.node);
  }

  get standbys(): Machine[] {
    return this.site.firewalls.filter((it) => it !== this.active);
  }

  /** Whether a firewall that works has the VIP, or leads where there is no VRRP, and has all connections. */
  get isForwarding(): boolean {
    const carriers = this.site.plan.mode === null ? [this.active] : this.site.owners(0);
    return carriers.some(
      ({ paths, conntrack }) =>
        paths.canForward && this.#connections.every((it) => it.entryIn(conntrack)),
    );
  }

  /** Boots the machines and opens a connection. The moves count from when the checks cover it. */
  async start(): Promise<void> {
    const { site, world } = this;
    for (const machine of site.machines) machine.boot();
    this.#look();
    await this.within(20_000, 'a firewall is active', () => this.#active.epoch > 0);
    await world.sleep(3_000);
    this.openConnection();
    await world.sleep(5_000);
    this.forget();
  }

  forget(): void {
    this.moves.length = 0;
    this.outageMs = 0;
  }

  openConnection(): void {
    const id = this.#connections.length + 1;
    const endpoint = { group: 0, isTcp: true, client: 1, port: 2_000 + id };
    const connection = new Connection(id, endpoint, this.world.nowMs);
    connection.open(this.active.conntrack);
    this.#connections.push(connection);
  }

  /** @throws {Violation} If the condition does not hold in time. */
  async within(timeoutMs: number, what: string, holds: () => boolean): Promise<void> {
    if (!(await this.world.until(holds, timeoutMs)))
      throw new Violation(`paths: not within ${timeoutMs} ms: ${what}`);
  }

  onStart({ id, world }: Host): void {
    this.site.machine(id).daemon!.member.events.onEvent(({ kind, message }) => {
      if (kind !== 'reconcile') world.trace?.(id, `event: ${message}`);
    });
  }

  onApplied({ id }: Host): void {
    for (const { epoch, node } of this.site.machine(id).daemon?.state.groups() ?? []) {
      if (epoch <= this.#active.epoch || node === null) continue;
      if (node !== this.#active.node) this.moves.push(node);
      this.#active = { epoch, node };
    }
  }

  onDeleted(): void {}
  onReleased(): void {}
  onPowerLoss(): void {}
  onVip(): void {}

  #look(): void {
    this.world.clock.setTimer(lookMs, () => this.#look());
    for (const failure of this.site.firewalls.flatMap(failuresOf)) {
      if (!this.failures.has(failure)) this.world.trace?.('site', `failure: ${failure}`);
      this.failures.add(failure);
    }
    if (this.#active.epoch > 0 && !this.isForwarding) this.outageMs += lookMs;
  }
}

/** The places that fail on a firewall now, by its own checks. */
export function failuresOf({ id, daemon }: Machine): string[] {
  const failures = daemon?.consensus ? daemon.member.groups[0]?.pathChecks?.failures : undefined;
  return (failures ?? []).map((it) => `${id} ${it.subject} ${it.interface}`);
}
