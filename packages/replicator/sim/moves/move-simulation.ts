import { problem } from '../../src/health/registry/problems.ts';
import { serverAddress } from '../connection.ts';
import type { Machine } from '../machine.ts';
import { drain, transfer, undrain } from '../operations.ts';
import type { Host, Observer } from '../sim-host.ts';
import type { SimulationReport } from '../simulation.ts';
import { Site } from '../site.ts';
import { drawGuardedPlan } from '../site-plan.ts';
import { healthOf, healthText, isHealthy } from '../verdict/readings.ts';
import { Violation, type World } from '../world.ts';
import { type HiddenFault, Sessions } from './sessions.ts';

type Move = 'transfer' | 'drain' | 'failback';

export const hiddenFaults: Readonly<Record<string, HiddenFault>> = {
  'requests do not arrive': { side: 0, at: 'ingress' },
  'answers do not arrive': { side: 1, at: 'ingress' },
  'requests are dropped': { side: 0, at: 'filter' },
  'answers are dropped': { side: 1, at: 'filter' },
  'requests do not leave': { side: 0, at: 'egress' },
  'answers do not leave': { side: 1, at: 'egress' },
  'gratuitous ARP is ignored': { side: 1, at: 'link' },
};
export const healthySites = ['busy', 'sparse', 'idle', 'lossy', 'server dies'] as const;

/** With adverts of 0.3 s. The former MASTER's dump of its table comes on top. */
const returnMsMax = 5_000;
/** Two standbys of equal priority may both become MASTER, until one receives the other's advert. */
const tieMs = 5;
const settleMsMax = 60_000;
/** TCP's third retransmission after the return comes by then. */
const resumeMsMax = 20_000;

/** One run with one planned move: to a healthy firewall, to one with other rules, or to one with a fault that only traffic shows. */
export class MoveSimulation implements Observer {
  readonly #site: Site;
  readonly #sessions: Sessions;
  /** Each firewall that has got the VIP since the move was prepared. */
  #arrivals: { readonly machine: Machine; readonly atMs: number }[] = [];
  #onArrival: () => void = () => {};

  constructor(world: World) {
    this.#site = new Site(world, drawGuardedPlan(world.random), () => this);
    this.#sessions = new Sessions(this.#site);
  }

  /** @throws {Error} The first violation of an invariant. */
  async run(): Promise<SimulationReport> {
    const { world } = this.#site;
    await world.run(() => this.#script());
    return { coverage: [...world.coverage], recoveryMsMax: 0, virtualMs: world.nowMs };
  }

  onStart({ id, world }: Host): void {
    const { events } = this.#site.machine(id).daemon!.member;
    events.onEvent(({ kind, message }) => {
      if (kind !== 'reconcile') world.trace?.(id, `event: ${message}`);
    });
    events.onAction(({ atMs, ...action }) => world.trace?.(id, JSON.stringify(action)));
  }

  onVip({ id, world }: Host): void {
    const machine = this.#site.machine(id);
    if (machine.instances[0]!.hasVip) {
      this.#arrivals.push({ machine, atMs: world.nowMs });
      this.#onArrival();
      return;
    }
    this.#arrivals = this.#arrivals.filter(
      (it) => it.machine !== machine || it.atMs < world.nowMs - tieMs,
    );
  }

  onApplied(): void {}
  onDeleted(): void {}
  onReleased(): void {}
  onPowerLoss(): void {}

  async #script(): Promise<void> {
    const site = this.#site;
    const { world, plan, machines, firewalls } = site;
    const { random, coverage } = world;
    world.trace?.('site', JSON.stringify(plan));
    for (const machine of machines) machine.boot();
    const preferred = firewalls.find(({ id }) => id in plan.priorities);
    const isInPlace = (): boolean => preferred === undefined || site.owners(0)[0] === preferred;
    await this.#within(settleMsMax, 'the start', () => isHealthy(site) && isInPlace());
    if (preferred !== undefined && !(await drain(preferred)))
      throw new Violation('moves: the drain of an idle site is refused');
    const move = preferred ? 'failback' : random.pick(['transfer', 'drain'] as const);
    const origin = site.owners(0)[0]!;
    const others = firewalls.filter((it) => it !== origin);
    const target = preferred ?? random.pick(others);
    coverage.add(move).add(`mode ${plan.mode}`);
    const kind = random.pick(['good', 'good', 'good', 'bad', 'bad', 'bad', 'worse'] as const);
    if (kind === 'good') await this.#goodMove(move, origin, target);
    else if (kind === 'bad') await this.#badMove(move, origin, target);
    else await this.#worseTarget(move, origin, target);
  }

  async #goodMove(move: Move, origin: Machine, target: Machine): Promise<void> {
    const { world, deadHosts } = this.#site;
    const name = world.random.pick([...healthySites]);
    world.coverage.add(name);
    const intervalMs = { sparse: 1_500, idle: 3_600_000 }[name as string];
    await this.#openSessions(origin, intervalMs);
    if (name === 'lossy') this.#sessions.lossRate = 0.2;
    if (name === 'server dies') this.#onArrival = () => deadHosts.add(serverAddress);
    if (!(await this.#ask(move, origin, target)))
      throw new Violation(`moves: a good ${move} is refused (${name})`);
    await this.#within(settleMsMax, 'the move', () => this.#arrivals.length > 0);
    await world.sleep(10_000);
    if (this.#arrivals.length > 1) throw new Violation(`moves: a good ${move} is undone (${name})`);
    if (name === 'lossy' || name === 'server dies') return;
    await this.#expectSessions('after a good move');
    await undrain(origin);
    await this.#within(settleMsMax, 'a safe verdict', () => isHealthy(this.#site));
    this.#site.owners(0)[0]!.losePower();
    await this.#expectSessions('after a power loss under a safe verdict');
    world.coverage.add('sessions survived a power loss');
  }

  async #badMove(move: Move, origin: Machine, target: Machine): Promise<void> {
    const { world, plan, firewalls } = this.#site;
    const [name, fault] = world.random.pick(Object.entries(hiddenFaults));
    world.coverage.add(name);
    await this.#openSessions(origin);
    // A drain chooses its own target.
    for (const it of firewalls.filter((it) => it !== origin)) this.#sessions.faults.set(it, fault);
    const isDone = await this.#ask(move, origin, target);
    if (isDone && move !== 'failback')
      throw new Violation(`moves: a bad ${move} succeeds (${name})`);
    await this.#within(settleMsMax, `the return (${name})`, () => this.#arrivals.length > 1);
    const [there, back] = this.#arrivals;
    const stayMs = Math.round(back!.atMs - there!.atMs);
    if (back!.machine !== origin || stayMs > returnMsMax + plan.dumpMs)
      throw new Violation(`moves: ${back!.machine.id} has the VIP after ${stayMs} ms (${name})`);
    await this.#expectSessions('after the return');
    const isLong = world.random.chance(0.02);
    if (isLong) world.coverage.add('ten calm minutes');
    await world.sleep(isLong ? 600_000 : 10_000);
    if (this.#arrivals.length > 2) throw new Violation(`moves: the VIP flaps (${name})`);
    const health = healthOf(origin);
    if (health?.standbys.includes(there!.machine.id))
      throw new Violation(`moves: a failed target counts as a standby: ${healthText(health)}`);
  }

  async #worseTarget(move: Move, origin: Machine, target: Machine): Promise<void> {
    const { world, differences } = this.#site;
    world.coverage.add('other rules');
    await this.#openSessions(origin);
    differences.push(problem('rules-differ', origin.id, `Only ${origin.id} has a rule.`));
    const isDone = await this.#ask(move, origin, target);
    await world.sleep(10_000);
    if (this.#arrivals.length > 0 || (isDone && move !== 'failback'))
      throw new Violation(`moves: a ${move} goes to a firewall with other rules`);
    await this.#expectSessions('after the refusal');
  }

  /** @param intervalMs default: that of busy sessions */
  async #openSessions(origin: Machine, intervalMs?: number): Promise<void> {
    const { world } = this.#site;
    const { random } = world;
    for (let count = random.integer(6, 12); count > 0; count -= 1) {
      // An idle UDP flow would expire. Fewer than four TCP sessions may stall together by chance.
      const isTcp = intervalMs !== undefined || count <= 4 || random.chance(0.6);
      this.#sessions.open(origin, isTcp, intervalMs ?? random.between(100, 250));
    }
    await world.sleep(random.between(1_000, 3_000));
    this.#arrivals = [];
  }

  #ask(move: Move, origin: Machine, target: Machine): Promise<boolean> {
    this.#site.world.trace?.('site', `PLAN ${move} from ${origin.id} to ${target.id}`);
    if (move === 'transfer') return transfer(target, this.#site);
    return move === 'drain' ? drain(origin) : undrain(target);
  }

  /** Each session gets an answer again. */
  async #expectSessions(when: string): Promise<void> {
    const { nowMs } = this.#site.world;
    const works = (): boolean => this.#sessions.stalledSince(nowMs).length === 0;
    await this.#site.world.sleep(2_000);
    await this.#within(resumeMsMax, `all sessions work ${when}`, works);
  }

  async #within(timeoutMs: number, what: string, holds: () => boolean): Promise<void> {
    if (!(await this.#site.world.until(holds, timeoutMs)))
      throw new Violation(`moves: not within ${timeoutMs} ms: ${what}`);
  }
}
