import type { Machine } from '../machine.ts';
import type { SimulationReport } from '../simulation.ts';
import { drawPathPlan } from '../site-plan.ts';
import { healthOf } from '../verdict/readings.ts';
import { Violation, type World } from '../world.ts';
import { disturbances, flap, oneSidedFaults } from './path-faults.ts';
import { failuresOf, PathSite } from './path-site.ts';

const shownMsMax = 10_000;
const recoveryMsMax = 30_000;

/** One run that checks the path checks: a disturbance for all, then a fault of one firewall, often with a crash, and then the repair. */
export class PathSimulation {
  readonly #paths: PathSite;

  constructor(world: World) {
    this.#paths = new PathSite(world, drawPathPlan(world.random));
  }

  /** @throws {Error} The first violation of an invariant. */
  async run(): Promise<SimulationReport> {
    const { world, site } = this.#paths;
    const { random } = world;
    world.trace?.('site', JSON.stringify(site.plan));
    world.coverage.add(`mode ${site.plan.mode}`);
    for (const it of Object.values(site.networks)) it.hasTraffic = random.pick([false, true, true]);
    for (const port of site.networks.wan.ports) port.isIsolated = random.chance(0.15);
    await world.run(async () => {
      await this.#paths.start();
      await this.#recover();
      await this.#disturb();
      await this.#breakOne();
      await this.#recover();
    });
    return { coverage: [...world.coverage], recoveryMsMax: 0, virtualMs: world.nowMs };
  }

  async #disturb(): Promise<void> {
    const paths = this.#paths;
    const { world, moves, failures } = paths;
    const [name, disturbance] = world.random.pick(Object.entries(disturbances));
    this.#note('site', name);
    paths.forget();
    await flap(paths, disturbance, 8_000);
    await world.sleep(world.random.between(2_000, 4_000));
    if (moves.length > 0) throw new Violation(`paths: ${name} moves the traffic to ${moves}`);
    this.#expectNoFailure([...failures]);
  }

  async #breakOne(): Promise<void> {
    const paths = this.#paths;
    const { world, site } = paths;
    const { random } = world;
    const isActive = random.chance(0.5);
    const victim = isActive ? paths.active : random.pick(paths.standbys);
    const [name, fault] = random.pick(Object.entries(oneSidedFaults));
    this.#note(victim.id, name);
    fault(victim.paths, true);
    await paths.within(shownMsMax, `all show the ${name}`, () => this.#isShown(victim));
    await this.#expectTraffic(shownMsMax);
    await world.sleep(random.between(0, 4_000));
    if (paths.moves.length > 0 && !isActive)
      throw new Violation(`paths: a standby's ${name} moves the traffic to ${paths.moves}`);
    if (random.chance(0.6)) {
      await this.#crash(random.pick(site.firewalls));
      await this.#expectTraffic(recoveryMsMax);
    }
    this.#expectNoFailure([...paths.failures].filter((it) => !it.startsWith(victim.id)));
    world.trace?.(victim.id, `FAULT ${name} is over`);
    fault(victim.paths, false);
  }

  async #crash(machine: Machine): Promise<void> {
    const { world } = this.#paths;
    const kind = world.random.pick(['power loss', 'killed daemon', 'frozen daemon'] as const);
    this.#note(machine.id, kind);
    if (kind === 'power loss') machine.losePower();
    else if (kind === 'killed daemon') machine.killDaemon();
    else machine.daemon!.process.freeze();
    await world.sleep(world.random.between(500, 12_000));
    machine.daemon?.process.thaw();
    machine.boot();
    await world.sleep(5_000);
  }

  /** Where no member judges its health, the firewall's own checks count. */
  #isShown(victim: Machine): boolean {
    const { plan, firewalls } = this.#paths.site;
    if (!plan.isWatched) return failuresOf(victim).length > 0;
    return firewalls.every((it) =>
      healthOf(it)?.problems.some(
        ({ code, member }) => code === 'path-failed' && member === victim.id,
      ),
    );
  }

  #expectTraffic(timeoutMs: number): Promise<void> {
    const paths = this.#paths;
    const works = (): boolean => paths.isForwarding && paths.active.paths.canForward;
    return paths.within(timeoutMs, 'a firewall that works has the traffic', works);
  }

  #expectNoFailure(failures: readonly string[]): void {
    if (failures.length > 0) throw new Violation(`paths: false failure of ${failures}`);
  }

  async #recover(): Promise<void> {
    const { site, world } = this.#paths;
    const isWell = (it: Machine): boolean => it.daemon!.isReady && failuresOf(it).length === 0;
    await this.#paths.within(recoveryMsMax, 'all are ready', () => site.firewalls.every(isWell));
    // A failback may follow.
    await world.sleep(3_000);
    await this.#expectTraffic(recoveryMsMax);
  }

  #note(source: string, fault: string): void {
    const { world } = this.#paths;
    world.coverage.add(fault);
    world.trace?.(source, `FAULT ${fault}`);
  }
}
