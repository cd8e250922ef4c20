import type { FlowFields } from '@raftwall/flow-table';
import type { Health } from '../../src/views/health.ts';
import { isSynthetic } from '../conntrack-model.ts';
import type { Machine } from '../machine.ts';
import type { Host, Observer } from '../sim-host.ts';
import type { SimulationReport } from '../simulation.ts';
import { Site } from '../site.ts';
import { drawWatchedPlan } from '../site-plan.ts';
import { Violation, type World } from '../world.ts';
import { expectShown } from './fault-shown.ts';
import { canHave, lastingFaults } from './lasting-faults.ts';
import { PlannedWork } from './planned-work.ts';
import { coveredConnections, expectSurvival, forwarderOf } from './power-loss.ts';
import { healthOf, healthText, isHealthy, lastHealthOf } from './readings.ts';

const recoveryMsMax = 90_000;
/** A safe verdict rests on a proof of at most this age, so it may not know of a younger fault. */
const proofAgeMsMax = 5_000;
const never = Number.POSITIVE_INFINITY;

/** One run that checks the health which the members report: a planned change, a lasting fault or both, and then a power loss. */
export class VerdictSimulation implements Observer {
  readonly #site: Site;
  readonly #work: PlannedWork;
  readonly #traced = new Map<Machine, string>();
  #phase = 'at rest';
  #hasHadFault = false;
  #isOver = false;
  /** From then on a safe verdict has to be true. */
  #trustedFromMs = 0;
  /** From then on, the first safe verdict is followed by the power loss. */
  #lossFromMs = never;

  constructor(world: World) {
    this.#site = new Site(world, drawWatchedPlan(world.random), () => this);
    this.#work = new PlannedWork(this.#site);
  }

  /** @throws {Error} The first violation of an invariant. */
  async run(): Promise<SimulationReport> {
    const { world } = this.#site;
    await world.run(async () => {
      this.#script().catch((error) => this.#isOver || world.fail(error));
      const victim = await this.#pollUntilLoss();
      this.#isOver = true;
      this.#hasHadFault = true;
      this.#work.isAbandoned = true;
      world.coverage.add(`power loss ${this.#phase}`);
      await expectSurvival(this.#site, victim);
    });
    return { coverage: [...world.coverage], recoveryMsMax: 0, virtualMs: world.nowMs };
  }

  onStart({ id, world }: Host): void {
    this.#site.machine(id).daemon!.member.events.onEvent(({ kind, message, details }) => {
      if (kind !== 'problem' && kind !== 'reconcile') world.trace?.(id, `event: ${message}`);
      if (kind === 'problem' && details['severity'] === 'error')
        this.#onError(this.#site.machine(id), lastHealthOf(this.#site.machine(id)));
    });
  }

  onDeleted({ id, world }: Host, { flow }: { readonly flow: FlowFields }): void {
    if (!isSynthetic(flow)) world.trace?.(id, `raftwalld deletes #${flow.mark}`);
  }

  onApplied(): void {}
  onReleased(): void {}
  onPowerLoss(): void {}
  onVip(): void {}

  async #script(): Promise<void> {
    const { world, plan, machines, clients } = this.#site;
    const { random, coverage } = world;
    world.trace?.('site', JSON.stringify(plan));
    coverage.add(`mode ${plan.mode}`);
    coverage.add(plan.hasWitness ? 'witness' : `${plan.firewalls} firewalls`);
    for (const machine of machines) machine.boot();
    clients.start();
    await this.#recover();
    for (let count = 0; count < 3; count += 1) clients.openOne();
    await this.#sleep(random.between(0, 2_500));
    const hasFault = random.chance(0.5);
    const work = !hasFault || random.chance(0.7) ? this.#makeChange() : null;
    if (hasFault) {
      if (random.chance(0.3)) await work;
      await this.#sleep(random.between(0, work === null ? 0 : 2_500));
      await this.#inflictFault();
    } else {
      if (random.chance(0.25)) this.#lossFromMs = world.nowMs + random.between(0, 2_500);
      await work;
    }
    this.#lossFromMs = Math.min(this.#lossFromMs, world.nowMs);
    await this.#sleep(recoveryMsMax);
    throw this.#unrecovered();
  }

  async #makeChange(): Promise<void> {
    const { world } = this.#site;
    const work = this.#work;
    this.#phase = 'during planned work';
    const isMade = await work.run();
    if (work.isAbandoned) return;
    this.#phase = 'after planned work';
    // The last check may be from before the change.
    await world.sleep(500);
    const isSettled = (): boolean => work.isAbandoned || isHealthy(this.#site);
    if (!(await world.until(isSettled, recoveryMsMax))) world.fail(this.#unrecovered());
    if (isMade && !work.isAbandoned)
      world.coverage.add('planned change without an error').add(work.change);
  }

  async #inflictFault(): Promise<void> {
    const site = this.#site;
    const work = this.#work;
    const { world, machines } = site;
    const { random, coverage } = world;
    const victim = random.pick(machines.filter((it) => it !== work.guest));
    const [name, fault] = random.pick(
      Object.entries(lastingFaults).filter(([, it]) => canHave(victim, it, work.restarting)),
    );
    const phase = this.#phase;
    this.#phase = 'during a fault';
    this.#hasHadFault = true;
    this.#trustedFromMs = world.nowMs + proofAgeMsMax;
    work.isAbandoned = true;
    world.trace?.(victim.id, `FAULT ${name}`);
    fault.set(victim, true, site);
    await expectShown(site, fault, victim, work);
    await this.#sleep(0);
    coverage.add(name).add(`fault ${phase}`);
    this.#trustedFromMs = Math.min(this.#trustedFromMs, world.nowMs);
    if (random.chance(0.5)) this.#lossFromMs = world.nowMs;
    await this.#sleep(random.between(0, 2_000));
    world.trace?.(victim.id, `FAULT ${name} is over`);
    fault.set(victim, false, site);
    this.#phase = 'after a repair';
  }

  /** Reads every member about ten times a second. @returns the machine that is to lose power now */
  async #pollUntilLoss(): Promise<Machine> {
    const { world, machines } = this.#site;
    for (;;) {
      await world.sleep(world.random.between(0, 200));
      for (const machine of machines) {
        const health = world.random.chance(0.1) ? healthOf(machine) : lastHealthOf(machine);
        this.#trace(machine, health);
        if (health?.severity === 'error') this.#onError(machine, health);
        if (!this.#victimOf(health)) continue;
        const victim = this.#victimOf(healthOf(machine));
        if (victim === undefined) continue;
        world.trace?.(machine.id, 'reports that sessions are safe');
        return victim;
      }
    }
  }

  /** The power fails ahead of its time if a safe verdict names a standby that lacks a connection. */
  #victimOf(health: Health | undefined): Machine | undefined {
    const site = this.#site;
    const { world, plan, machines } = site;
    if (!health?.sessionsSafe || world.nowMs < this.#trustedFromMs) return undefined;
    const standbys = machines.filter(({ id }) => health.standbys.includes(id));
    const exposed = coveredConnections(site).find((it) =>
      standbys.some(({ conntrack }) => !it.entryIn(conntrack)),
    );
    if (exposed !== undefined) return forwarderOf(exposed, site);
    if (world.nowMs < this.#lossFromMs) return undefined;
    return site.owners(world.random.integer(0, plan.groups - 1))[0];
  }

  #onError({ id, world }: Machine, health: Health | undefined): void {
    if (!this.#hasHadFault) world.fail(`planned work: ${id} shows ${healthText(health)}`);
  }

  #trace(machine: Machine, health: Health | undefined): void {
    const text = healthText(health);
    if (text !== this.#traced.get(machine)) machine.world.trace?.(machine.id, `health: ${text}`);
    this.#traced.set(machine, text);
  }

  /** The script does not go on after the power loss. */
  async #sleep(delayMs: number): Promise<void> {
    await this.#site.world.sleep(delayMs);
    if (this.#isOver) await new Promise(() => {});
  }

  async #recover(): Promise<void> {
    const site = this.#site;
    if (!(await site.world.until(() => isHealthy(site), recoveryMsMax))) throw this.#unrecovered();
  }

  #unrecovered(): Violation {
    const all = this.#site.machines.map((it) => `${it.id}: ${healthText(lastHealthOf(it))}`);
    return new Violation(`recovery: ${all.join('; ')}`);
  }
}
