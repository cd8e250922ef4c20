import type { MemberChange } from '../../src/base/ports.ts';
import { Machine } from '../machine.ts';
import { drain, request, transfer, undrain } from '../operations.ts';
import type { Site } from '../site.ts';
import { addressOf } from '../site-plan.ts';
import { isHealthy } from './readings.ts';

const stepMsMax = 30_000;

/** How often each is drawn. Few sites can lose a member. */
export const changeWeights = {
  transfer: 5,
  drill: 1,
  drain: 4,
  restart: 5,
  'rolling restart': 2,
  join: 2,
  leave: 10,
} as const;
type Change = keyof typeof changeWeights;

/** An operator who makes one planned change. */
export class PlannedWork {
  /** After a fault, the operator only starts a stopped daemon and ends a drain. */
  isAbandoned = false;
  /** The machine that is joining or leaving. */
  guest: Machine | null = null;
  /** From its stop until the other members have the report of its next daemon. */
  restarting: Machine | null = null;
  readonly change: Change;
  readonly #site: Site;

  constructor(site: Site) {
    // The mode strict needs three voters for a failover.
    const mayLeave = site.machines.length > 2 && site.plan.mode !== 'strict';
    const changes = (Object.keys(changeWeights) as Change[])
      .filter((it) => it !== 'leave' || mayLeave)
      .flatMap((it) => Array<Change>(changeWeights[it]).fill(it));
    this.#site = site;
    this.change = site.world.random.pick(changes);
  }

  /** @returns whether the change was made, and not refused */
  run(): Promise<boolean> {
    const site = this.#site;
    const { world, machines, firewalls } = site;
    const { random } = world;
    const owner = site.owners(0)[0] ?? firewalls[0]!;
    world.trace?.('site', `PLAN ${this.change}`);
    switch (this.change) {
      case 'transfer':
        return transfer(random.pick(firewalls.filter((it) => it !== owner)), site);
      case 'drill':
        return request(owner, 'drill', (admin) =>
          admin.drill({ target: null, group: null, returns: true }),
        );
      case 'drain':
        return this.#drain(random.pick(firewalls));
      case 'restart':
        return this.#restart(random.pick(machines));
      case 'rolling restart':
        return this.#restartAll();
      case 'join':
        return this.#join(new Machine(`fw${firewalls.length + 1}`, true, site));
      case 'leave':
        return this.#leave(machines.find((it) => it.isWitness) ?? random.pick(firewalls));
    }
  }

  async #drain(machine: Machine): Promise<boolean> {
    const isDrained = await drain(machine);
    await this.#pause();
    await machine.world.until(() => machine.daemon?.process.isRunning !== false, 3 * stepMsMax);
    return (await undrain(machine)) && isDrained;
  }

  async #restart(machine: Machine): Promise<boolean> {
    const { world, machines } = this.#site;
    const { daemon, id } = machine;
    const hasReport = (it: Machine): boolean =>
      Boolean(it.daemon?.admin.board.reportOf(id)?.plans?.includes('start'));
    this.restarting = machine;
    world.trace?.(id, 'PLAN stop');
    void daemon!.terminate();
    await world.until(() => machine.daemon !== daemon, stepMsMax);
    await this.#pause();
    if (machine.hasPower) machine.startDaemon();
    await world.until(() => this.isAbandoned || machines.every(hasReport), 3_000);
    this.restarting = null;
    return true;
  }

  /** Some operators wait for a healthy cluster, and others only for `status --wait-ready`. */
  async #restartAll(): Promise<boolean> {
    const site = this.#site;
    const { world, machines, firewalls, plan } = site;
    const isPatient = world.random.chance(0.3);
    const isReady = ({ daemon }: Machine): boolean =>
      Boolean(daemon?.consensus && daemon.member.kernelSide(plan.mode).ready);
    const mayGoOn = (): boolean => (isPatient ? isHealthy(site) : firewalls.every(isReady));
    for (const machine of world.random.shuffle([...machines])) {
      await world.until(() => this.isAbandoned || mayGoOn(), stepMsMax);
      if (this.isAbandoned) return false;
      await this.#restart(machine);
    }
    return true;
  }

  async #join(machine: Machine): Promise<boolean> {
    const { id, world } = machine;
    this.guest = machine;
    if (!(await this.#change({ kind: 'add', id, address: `${addressOf(id)}:7650` }))) return false;
    this.#site.machines.push(machine);
    machine.memberPorts.set(id, null);
    await world.sleep(world.random.between(0, 2_000));
    machine.boot();
    if (!(await this.#change({ kind: 'promote', id }))) return false;
    this.guest = null;
    return true;
  }

  async #leave(machine: Machine): Promise<boolean> {
    const { world, machines } = this.#site;
    this.guest = machine;
    if (!(await this.#change({ kind: 'remove', id: machine.id }))) return false;
    await world.sleep(world.random.between(0, 1_500));
    void machine.daemon?.terminate();
    await world.until(() => machine.daemon === null, stepMsMax);
    machines.splice(machines.indexOf(machine), 1);
    machine.losePower();
    return true;
  }

  async #change(change: MemberChange): Promise<boolean> {
    const { world, machines } = this.#site;
    const what = `members ${change.kind} ${change.id}`;
    for (let tries = 0; tries < 5; tries += 1) {
      const leader = machines.find(({ daemon }) => daemon?.consensus?.status().role === 'leader');
      if (leader && (await request(leader, what, (it) => it.changeMembers(change)))) return true;
      await world.sleep(200);
    }
    return false;
  }

  async #pause(): Promise<void> {
    const { world } = this.#site;
    const msMax = world.random.pick([500, 500, 3_000, 3_000, 10_000]);
    await world.until(() => this.isAbandoned, world.random.between(0, msMax));
  }
}
