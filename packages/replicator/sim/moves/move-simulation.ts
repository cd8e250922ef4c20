import type { Action } from '../../src/cluster/log/event-log.ts';
import { problem } from '../../src/health/registry/problems.ts';
import { serverAddress } from '../connection.ts';
import type { Machine } from '../machine.ts';
import { drain, request, transfer, undrain } from '../operations.ts';
import type { Host, Observer } from '../sim-host.ts';
import type { SimulationReport } from '../simulation.ts';
import { Site } from '../site.ts';
import { drawGuardedPlan } from '../site-plan.ts';
import { healthOf, healthText, isHealthy } from '../verdict/readings.ts';
import { Violation, type World } from '../world.ts';
import { type HiddenFault, type SessionKind, Sessions } from './sessions.ts';

type Move = 'transfer' | 'drain' | 'failback';

export const hiddenFaults: Readonly<Record<string, HiddenFault>> = {
  'requests do not arrive': { side: 0, at: 'ingress' },
  'answers do not arrive': { side: 1, at: 'ingress' },
  'requests are dropped': { side: 0, at: 'filter' },
  'answers are dropped': { side: 1, at: 'filter' },
  'requests do not leave': { side: 0, at: 'egress' },
  'answers do not leave': { side: 1, at: 'egress' },
  'gratuitous ARP is ignored': { side: 1, at: 'link' },
  'the target resets': { side: 0, at: 'reset' },
  'large packets do not leave': { side: 1, at: 'egress', only: 'large' },
  'UDP does not leave': { side: 0, at: 'egress', only: 'udp' },
};
export const healthySites = [
  'busy',
  'sparse',
  'idle',
  'lossy',
  'server dies',
  'asleep',
  'banned',
  'deaf',
] as const;

interface SessionOptions {
  /** Default: that of busy sessions. */
  readonly intervalMs?: number | undefined;
  readonly kinds?: readonly SessionKind[];
  /** The kind of the first session. */
  readonly first?: SessionKind | undefined;
  readonly clientsMin?: number;
}

/** With adverts of 0.3 s. The former MASTER's dump of its table comes on top. */
const returnMsMax = 5_000;
/** Two standbys of equal priority may both become MASTER, until one receives the other's advert. */
const tieMs = 5;
const settleMsMax = 60_000;
/** TCP's third retransmission after the return comes by then. */
const resumeMsMax = 20_000;

/** One run: a planned move to a healthy firewall, to one with other rules or to one with a hidden fault, or many commands at once. */
export class MoveSimulation implements Observer {
  readonly #site: Site;
  readonly #sessions: Sessions;
  /** Each firewall that has got the VIP since the move was prepared. */
  #arrivals: { readonly machine: Machine; readonly atMs: number }[] = [];
  #onArrival: () => void = () => {};
  #isChangingRules = false;
  /** The results that the origins have recorded. */
  readonly #results: (Action & { kind: 'move' })[] = [];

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
    events.onAction((action) => {
      world.trace?.(id, JSON.stringify({ ...action, atMs: undefined }));
      if (action.kind === 'move') this.#results.push(action);
    });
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
    const kind = random.pick([
      'good',
      'good',
      'good',
      'bad',
      'bad',
      'bad',
      'worse',
      'crowd',
      'crowd',
    ] as const);
    if (kind === 'good') await this.#goodMove(move, origin, target);
    else if (kind === 'bad') await this.#badMove(move, origin, target);
    else if (kind === 'crowd') await this.#crowd(origin);
    else await this.#worseTarget(move, origin, target);
  }

  async #goodMove(move: Move, origin: Machine, target: Machine): Promise<void> {
    const { world, deadHosts } = this.#site;
    const { random } = world;
    const name = random.pick([...healthySites]);
    const hasMishap = name === 'asleep' || name === 'banned' || name === 'deaf';
    world.coverage.add(name);
    const intervalMs = { sparse: 1_500, idle: 3_600_000 }[name as string];
    // The client with the mishap is one of at least three, so that most traffic works.
    await this.#openSessions(origin, { intervalMs, clientsMin: hasMishap ? 3 : 1 });
    if (name === 'lossy') this.#sessions.lossRate = 0.2;
    if (name === 'server dies') this.#onArrival = () => deadHosts.add(serverAddress);
    if (hasMishap) {
      const lastsMs = { asleep: random.between(1_000, 6_000), banned: 3_600_000, deaf: 1_500 }[
        name
      ];
      this.#onArrival = () => {
        this.#sessions.mishap ??= { client: 1, kind: name, untilMs: world.nowMs + lastsMs };
      };
    }
    const isDone = await this.#ask(move, origin, target);
    await this.#within(settleMsMax, 'the move', () => this.#results.length > 0);
    await world.sleep(10_000);
    const [{ result, tries = 1, target: reached }] = this.#results as [Action & { kind: 'move' }];
    if (this.#site.machine(reached).daemon!.moveBlockers.bar?.blame.match(/some|most/))
      throw new Violation(`moves: a healthy target is blamed (${name})`);
    if (name === 'server dies') return this.#expectNoRepetition(origin, name);
    if (!isDone || result === 'failed' || this.#site.owners(0)[0] === origin)
      throw new Violation(`moves: a good ${move} does not end on the target (${name})`);
    if (tries > 1) world.coverage.add('second try');
    if (tries > 1 && name !== 'lossy' && name !== 'asleep' && name !== 'banned')
      throw new Violation(`moves: a good ${move} is undone (${name})`);
    if (name === 'lossy') return;
    await this.#expectSessions('after a good move');
    await undrain(origin);
    await this.#within(settleMsMax, 'a safe verdict', () => isHealthy(this.#site));
    this.#onArrival = () => {};
    if (name !== 'banned') this.#sessions.mishap = null;
    this.#site.owners(0)[0]!.losePower();
    await this.#expectSessions('after a power loss under a safe verdict');
    world.coverage.add('sessions survived a power loss');
  }

  #expectNoRepetition(origin: Machine, name: string): void {
    if (this.#arrivals.length !== 2 || this.#site.owners(0)[0] !== origin)
      throw new Violation(
        `moves: the VIP has moved ${this.#arrivals.length} times in a mass loss (${name})`,
      );
  }

  async #badMove(move: Move, origin: Machine, target: Machine): Promise<void> {
    const { world, plan, firewalls } = this.#site;
    const [name, fault] = world.random.pick(Object.entries(hiddenFaults));
    const isReset = fault.at === 'reset';
    world.coverage.add(name);
    // No counter shows that an answer over UDP was lost behind the target, because this client does not react to that.
    const first = fault.only ?? (fault.side === 1 && fault.at === 'egress' ? 'tcp' : undefined);
    await this.#openSessions(origin, isReset ? { kinds: ['tcp'] } : { first });
    // A drain chooses its own target.
    for (const it of firewalls.filter((it) => it !== origin)) this.#sessions.faults.set(it, fault);
    const isDone = await this.#ask(move, origin, target);
    if (isDone && move !== 'failback')
      throw new Violation(`moves: a bad ${move} succeeds (${name})`);
    await this.#within(settleMsMax, `the result (${name})`, () => this.#results.length > 0);
    const arrivals = [...this.#arrivals];
    for (let at = 0; at < arrivals.length; at += 2) {
      const [there, back] = arrivals.slice(at);
      const stayMs = Math.round((back?.atMs ?? world.nowMs) - there!.atMs);
      if (back?.machine !== origin || stayMs > returnMsMax + plan.dumpMs)
        throw new Violation(`moves: ${back?.machine.id} has the VIP after ${stayMs} ms (${name})`);
    }
    await this.#expectSessions('after the return');
    const isLong = world.random.chance(0.02);
    if (isLong) world.coverage.add('ten calm minutes');
    await world.sleep(isLong ? 600_000 : 10_000);
    if (isReset) this.#expectNoRepetition(origin, name);
    if (this.#arrivals.length > 4) throw new Violation(`moves: the VIP flaps (${name})`);
    const health = healthOf(origin)!;
    const failed = this.#results[0]!.target;
    const isShown = health.problems.some(({ member }) => member === failed);
    const worksMostly = this.#site.machine(failed).daemon!.moveBlockers.bar?.blame === 'some';
    if (!isShown || health.standbys.includes(failed) !== worksMostly)
      throw new Violation(`moves: a failed target looks healthy: ${healthText(health)}`);
  }

  async #worseTarget(move: Move, origin: Machine, target: Machine): Promise<void> {
    const { world, differences, plan, machines } = this.#site;
    const { random, coverage } = world;
    coverage.add('other rules');
    await this.#openSessions(origin, {});
    differences.push(problem('rules-differ', origin.id, `Only ${origin.id} has a rule.`));
    const isDone = await this.#ask(move, origin, target);
    const removal = { kind: 'remove', id: origin.id } as const;
    const isRemoved = await request(random.pick(machines), 'remove', (it) =>
      it.changeMembers(removal),
    );
    // In the other modes, the VIPs leave a firewall without a daemon in any case.
    if (plan.mode === 'follow') {
      coverage.add('stop with other rules');
      await this.#restart(origin);
    }
    await world.sleep(10_000);
    if (this.#arrivals.length > 0 || isRemoved || (isDone && move !== 'failback'))
      throw new Violation(`moves: a ${move} goes to a firewall with other rules`);
    await this.#expectSessions('after the refusal');
  }

  /** Commands, restarts and changes of the rules overlap on a healthy site. */
  async #crowd(origin: Machine): Promise<void> {
    const { world, firewalls, machines } = this.#site;
    const { random } = world;
    world.coverage.add('overlapping commands');
    await this.#openSessions(origin, {});
    const drill = { target: null, group: null, returns: true };
    const actions: Readonly<Record<string, (firewall: Machine) => Promise<unknown>>> = {
      transfer: (it) => transfer(it, this.#site),
      drain,
      undrain,
      drill: () => request(this.#site.owners(0)[0] ?? origin, 'drill', (it) => it.drill(drill)),
      restart: (it) => this.#restart(it),
      'change of the rules': () => this.#changeRules(),
    };
    let running = 0;
    for (let count = random.integer(3, 7); count > 0; count -= 1) {
      const [name, action] = random.pick(Object.entries(actions));
      world.coverage.add(name);
      running += 1;
      void action(random.pick(firewalls)).then(() => {
        running -= 1;
      });
      await world.sleep(random.between(0, 4_000));
    }
    await this.#within(3 * settleMsMax, 'the end of all commands', () => running === 0);
    for (const it of firewalls) await undrain(it);
    const isIdle = (it: Machine): boolean => it.daemon?.admin.moves.runner.activity === 'idle';
    await this.#within(
      settleMsMax,
      'idle and healthy nodes',
      () => machines.every(isIdle) && isHealthy(this.#site),
    );
    await this.#expectSessions('after the commands');
    const failure = this.#results.find(({ result }) => result === 'failed');
    if (failure) throw new Violation(`moves: a good ${failure.move} fails: ${failure.message}`);
  }

  /** One at a time, as an operator would. */
  async #restart(machine: Machine): Promise<void> {
    const { world, machines } = this.#site;
    if (!machines.every(({ daemon }) => daemon?.isReady && !daemon.isExiting)) return;
    world.trace?.('site', `PLAN restart ${machine.id}`);
    await machine.daemon!.terminate();
    await world.sleep(world.random.between(200, 2_000));
    machine.startDaemon();
    await world.until(() => machine.daemon?.isReady === true, settleMsMax);
  }

  /** Every firewall is held for some seconds, and must take part in no move meanwhile. */
  async #changeRules(): Promise<void> {
    const { world, firewalls } = this.#site;
    if (this.#isChangingRules) return;
    this.#isChangingRules = true;
    const id = `rules ${world.nowMs}`;
    const releases: (() => void)[] = [];
    const hold = (it: Machine): Promise<boolean> =>
      request(it, 'rules', async ({ moves }) => releases.push(await moves.holdForRules(id)));
    const held = await Promise.all(firewalls.map(hold));
    const [results, daemons] = [this.#results.length, firewalls.map(({ daemon }) => daemon)];
    await world.sleep(6_000);
    const hasRestarted = firewalls.some(
      ({ daemon }, at) => daemon !== daemons[at] || daemon?.isExiting,
    );
    const judged = this.#results.slice(results).filter(({ move }) => move !== 'failover');
    if (held.every(Boolean) && !hasRestarted && judged.length > 0)
      throw new Violation(`moves: a ${judged[0]!.move} is made during a change of the rules`);
    for (const release of releases) release();
    this.#isChangingRules = false;
  }

  async #openSessions(origin: Machine, options: SessionOptions): Promise<void> {
    const { world } = this.#site;
    const { random, coverage } = world;
    const { intervalMs, first, clientsMin = 1 } = options;
    const mixes = [['udp'], ['tcp'], ['tcp', 'udp'], ['tcp', 'large', 'udp']] as const;
    // An idle UDP flow would expire.
    const kinds =
      options.kinds ?? (intervalMs === undefined ? random.pick([...mixes]) : ['tcp' as const]);
    const count = Math.max(clientsMin, random.pick([1, 2, 3, 6, 12]));
    const clients = random.integer(clientsMin, Math.min(count, 4));
    if (count < 4) coverage.add('few sessions');
    if (kinds.join() === 'udp' && first === undefined) coverage.add('only UDP');
    for (let at = 0; at < count; at += 1) {
      const kind = (at === 0 && first) || random.pick([...kinds]);
      this.#sessions.open(origin, kind, 1 + (at % clients), intervalMs ?? random.between(100, 250));
    }
    await world.sleep(random.between(1_000, 3_000));
    this.#arrivals = [];
    this.#results.length = 0;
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
