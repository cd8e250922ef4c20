import { latePacketsMs } from '../src/replication/relay/forwarding.ts';
import { type Fault, matrixFaults, otherFaults } from './faults.ts';
import { operations } from './operations.ts';
import { expiredEntry, unrecovered } from './recovery.ts';
import { RoutedInvariants } from './routed-invariants.ts';
import type { SimulationReport } from './simulation.ts';
import { Site } from './site.ts';
import type { SiteKind } from './site-kinds.ts';
import { drawLongFaultMs, drawRoutedPlan, restoredAfterMs } from './site-plan.ts';
import { steeringFaults, unsteered, watchOutages } from './steering-invariants.ts';
import { Violation, type World } from './world.ts';

const recoveryMsMax = 90_000;
const allFaults: Readonly<Record<string, Fault>> = {
  ...matrixFaults,
  ...otherFaults,
  ...operations,
  ...steeringFaults,
};
const names = [
  ...['power-loss', 'power-loss', 'killed-daemon', 'frozen-daemon', 'restarted-daemon'],
  ...['cut-member-link', 'cut-pair', 'deaf-member', 'mute-member', 'slow-link', 'lost-quorum'],
  ...['failed-sync', 'stalled-disk', 'event-overrun', 'transfer', 'drain'],
];

const steeredNames = [...names, 'power-loss', 'cut-data-link', ...Object.keys(steeringFaults)];

/** One run of a cluster behind routers, whose packets move between the firewalls at random. The seed decides everything. */
export class RoutedSimulation {
  readonly #site: Site;
  readonly #invariants: RoutedInvariants;
  #recoveryMsMax = 0;

  constructor(world: World, kind: SiteKind) {
    this.#site = new Site(
      world,
      drawRoutedPlan(world.random, kind),
      (it) => new RoutedInvariants(it),
    );
    this.#invariants = this.#site.observer as RoutedInvariants;
  }

  /** @throws {Error} The first violation of an invariant. */
  async run(): Promise<SimulationReport> {
    const { world } = this.#site;
    await world.run(() => this.#script());
    const recovery = this.#recoveryMsMax;
    return { coverage: [...world.coverage], recoveryMsMax: recovery, virtualMs: world.nowMs };
  }

  async #script(): Promise<void> {
    const site = this.#site;
    const { world, plan, machines } = site;
    const { random, coverage } = world;
    const { clients } = this.#invariants;
    world.trace?.('site', JSON.stringify(plan));
    coverage.add(plan.routes?.isAsymmetric ? 'asymmetric paths' : 'symmetric paths');
    coverage.add(plan.mode === null ? 'no VRRP' : `mode ${plan.mode}`);
    for (const machine of machines) machine.boot();
    await this.#recover();
    // A firewall that was MASTER during the startup takes its first packets for strays.
    if (plan.routes?.isHasty) await world.sleep(latePacketsMs);
    clients.start();
    if (plan.routes?.isSteered) watchOutages(site);
    // Sometimes for longer than a UDP flow's timeout.
    await world.sleep(random.chance(0.2) ? 40_000 : 3_000);
    for (let count = 0; count < 3; count += 1) {
      clients.openOne();
      await world.sleep(random.between(0, 60));
    }
    const running = plan.hasBlackout ? this.#blackOut() : this.#inflict();
    if (!plan.hasBlackout && random.chance(plan.routes?.isSteered ? 0.6 : 0.25)) {
      coverage.add('overlapping faults');
      await world.sleep(random.between(0, 3_000));
      await this.#inflict();
    }
    await running;
    clients.isBusy = false;
    await this.#recover();
  }

  async #blackOut(): Promise<void> {
    const { world, machines, firewalls } = this.#site;
    const { random } = world;
    const { open } = this.#invariants.clients;
    world.coverage.add('blackout');
    for (const it of open.keys())
      if (!it.endpoint.isTcp || world.nowMs - it.openedAtMs < restoredAfterMs) open.delete(it);
    this.#invariants.onFault(firewalls);
    for (const machine of machines) machine.losePower();
    await world.sleep(random.between(500, 10_000));
    for (const machine of random.shuffle([...machines])) {
      void machine.bootInOrder();
      await world.sleep(random.between(0, random.pick([100, 5_000])));
    }
  }

  async #inflict(): Promise<void> {
    const site = this.#site;
    const { world } = site;
    const { random, coverage } = world;
    const [name, machine] = [
      random.pick(site.plan.routes?.isSteered ? steeredNames : names),
      random.pick(site.firewalls),
    ];
    coverage.add(name);
    world.trace?.(machine.id, `FAULT ${name}`);
    this.#invariants.onFault(name === 'lost-quorum' ? site.firewalls : [machine]);
    const shortMs = random.between(0, random.pick([1_500, 8_000]));
    await allFaults[name]!(
      machine,
      site,
      site.plan.hasLongFaults ? drawLongFaultMs(random) : shortMs,
    );
    world.trace?.(machine.id, `FAULT ${name} is over`);
  }

  async #recover(): Promise<void> {
    const { world } = this.#site;
    const sinceMs = world.nowMs;
    const problem = (): string | null =>
      unrecovered(this.#site) ??
      expiredEntry(this.#site) ??
      (this.#site.plan.routes?.isSteered ? unsteered(this.#site) : null);
    await world.sleep(500);
    if (!(await world.until(() => problem() === null, recoveryMsMax))) {
      throw new Violation(`recovery: ${problem()}`);
    }
    world.trace?.('site', 'has recovered');
    this.#recoveryMsMax = Math.max(this.#recoveryMsMax, world.nowMs - sinceMs);
    this.#invariants.onRecovered();
  }
}
