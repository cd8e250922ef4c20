import { loneMaster } from './ended/lone-master.ts';
import { changeLink, type Fault, matrixFaults, otherFaults } from './faults.ts';
import { Invariants } from './invariants.ts';
import type { Machine } from './machine.ts';
import { operations } from './operations.ts';
import { rankFaults } from './rank-faults.ts';
import { unready, unrecovered } from './recovery.ts';
import { Site } from './site.ts';
import type { SiteKind } from './site-kinds.ts';
import { drawLongFaultMs, drawPlan } from './site-plan.ts';
import { Violation, type World } from './world.ts';

/** After the last fault ends, the cluster has recovered within this time. */
const recoveryMsMax = 60_000;

const commonFaults: Readonly<Record<string, Fault>> = {
  ...matrixFaults,
  ...otherFaults,
  ...rankFaults,
  ...operations,
};
const allFaults: typeof commonFaults = { ...commonFaults, 'lone-master': loneMaster };
/** Those that move the VIPs are drawn more often. */
const frequent = [
  'power-loss',
  'lost-quorum',
  'transfer',
  'drain',
  'restarted-daemon',
  'split-vrrp',
];
const names = [...Object.keys(commonFaults), ...frequent, ...frequent];
/** These change the members or are two faults already, and are not combined with others. */
const solitary = new Set([
  'lone-master',
  'flipped-bit',
  'wiped-disk',
  'add-member',
  'stalled-disks-and-power-loss',
  ...Object.keys(rankFaults),
]);

/** What a clean run has covered. */
export interface SimulationReport {
  readonly coverage: readonly string[];
  readonly recoveryMsMax: number;
  readonly virtualMs: number;
}

/** The clients pause if only the flows still differ after this time. */
const patienceMs = 5_000;

/** One run of a cluster under faults. The seed decides everything. */
export class Simulation {
  readonly #world: World;
  readonly #site: Site;
  readonly #invariants: Invariants;
  #recoveryMsMax = 0;

  constructor(world: World, kind: SiteKind) {
    this.#world = world;
    this.#site = new Site(world, drawPlan(world.random, kind), (it) => new Invariants(it));
    this.#invariants = this.#site.observer as Invariants;
  }

  /** @throws {Error} The first violation of an invariant. */
  async run(): Promise<SimulationReport> {
    const world = this.#world;
    await world.run(() => this.#script());
    const recovery = this.#recoveryMsMax;
    return { coverage: [...world.coverage], recoveryMsMax: recovery, virtualMs: world.nowMs };
  }

  async #script(): Promise<void> {
    const { world, plan, machines, clients } = this.#site;
    const { random, coverage } = world;
    world.trace?.('site', JSON.stringify(plan));
    coverage.add(`mode ${plan.mode}`).add(plan.groups === 1 ? 'one group' : 'two groups');
    if (plan.hasWitness) coverage.add('witness');
    if (machines.length === 2) coverage.add('pair');
    if (plan.reusesTuples) coverage.add('reused tuples');
    if (plan.reusesUdp) coverage.add('reused UDP tuples');
    if (plan.hasLossyModes) coverage.add('lossy modes');
    if (plan.hasLongFaults) coverage.add('long faults');
    if (plan.isFast) coverage.add('fast adverts');
    for (const machine of machines) machine.boot();
    clients.start();
    await this.#recover();
    for (let count = 0; count < 4; count += 1) clients.openOne();
    for (let episodes = random.integer(1, 2); episodes > 0; episodes -= 1) {
      await world.sleep(random.between(0, 1_500));
      if (plan.hasSpareLinks && random.chance(0.5)) {
        await changeLink(random.pick(machines), this.#site);
        // It may have delayed a takeover, and the next fault counts as a single one.
        await this.#recover();
      }
      await this.#episode();
      await this.#recover();
    }
  }

  /** One fault, or two that overlap. */
  async #episode(): Promise<void> {
    const { random, coverage } = this.#world;
    const { plan, machines } = this.#site;
    const isLone = plan.hasDeletes && machines.length === 2 && random.chance(0.5);
    const first = isLone ? 'lone-master' : random.pick(names);
    const second = random.pick(names);
    const isPair = random.chance(0.25) && ![first, second].some((it) => solitary.has(it));
    const isSingle = !isPair && !isLone && !(first in rankFaults);
    this.#invariants.isSingleFault &&= isSingle;
    await this.#openAtLastMoment();
    this.#invariants.survival.protect();
    this.#invariants.survival.faults = isSingle && first !== 'lost-quorum' ? 1 : 2;
    if (isPair) coverage.add('overlapping faults');
    const running = this.#inflict(first);
    if (isPair) {
      await this.#world.sleep(random.between(0, 3_000));
      await this.#openAtLastMoment();
      await this.#inflict(second);
    }
    await running;
  }

  async #inflict(name: string): Promise<void> {
    const { random, coverage, trace } = this.#world;
    const machine = this.#drawTarget(name);
    const shortMs = random.chance(0.5) ? random.between(0, 1_500) : random.between(1_500, 11_000);
    const ms = this.#site.plan.hasLongFaults ? drawLongFaultMs(random) : shortMs;
    coverage.add(name);
    trace?.(machine.id, `FAULT ${name} for ${Math.round(ms)} ms`);
    this.#invariants.vipMoves.onFault(machine);
    await allFaults[name]!(machine, this.#site, ms);
    trace?.(machine.id, `FAULT ${name} is over`);
  }

  /** The fault finds connections whose reply is held, or that are not committed. */
  async #openAtLastMoment(): Promise<void> {
    for (let count = 0; count < 3; count += 1) {
      this.#site.clients.openOne();
      await this.#world.sleep(this.#world.random.between(0, 20));
    }
  }

  #drawTarget(name: string): Machine {
    const site = this.#site;
    const { random } = this.#world;
    const [owner] = site.owners(0);
    if (owner !== undefined && name !== 'transfer' && random.chance(0.5)) return owner;
    return random.pick(name === 'lost-quorum' ? site.firewalls : site.machines);
  }

  async #recover(): Promise<void> {
    const { world, clients } = this.#site;
    const sinceMs = world.nowMs;
    const isRecovered = (): boolean => {
      // While connections keep opening, a table that is a second behind may never equal its kernel.
      clients.isPaused = world.nowMs - sinceMs > patienceMs && unready(this.#site) === null;
      return unrecovered(this.#site) === null;
    };
    if (!(await world.until(isRecovered, recoveryMsMax))) {
      throw new Violation(`recovery: ${unrecovered(this.#site)}`);
    }
    clients.isPaused = false;
    world.trace?.('site', 'has recovered');
    this.#recoveryMsMax = Math.max(this.#recoveryMsMax, world.nowMs - sinceMs);
    this.#invariants.survival.check();
  }
}
