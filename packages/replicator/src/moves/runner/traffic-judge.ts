import type { FlowFields } from '@raftwall/flow-table';
import { pause } from '../../base/tasks.ts';
import { CounterService } from '../judge/counter-service.ts';
import type { CountingKernel } from '../judge/port.ts';
import { RulesWatch } from '../judge/rules-watch.ts';
import { sumOf } from '../judge/session-history.ts';
import { chooseSample, type Sample } from '../judge/session-sample.ts';
import {
  countingFailure,
  type Reading,
  SessionWatch,
  type TrafficWatch,
  type Whereabouts,
} from '../judge/session-watch.ts';
import { type Mover, untested } from '../judge/traffic-report.ts';
import type { Move } from '../machine/state.ts';
import type { MovingNode } from '../moving-node.ts';

/** Where the traffic of a move is, and which firewall has got it. */
interface Progress {
  readonly state: Whereabouts;
  readonly target: string;
}

export interface TrafficJudgeDependencies {
  readonly kernel: CountingKernel;
  readonly member: MovingNode;
  readonly mover: () => Mover;
}

/** VRRP needs three adverts for a hand-over, and the sample must end before that. */
const sampleMs = { planned: 2_200, handOver: 300 } as const;
/** VRRP takes three adverts and a skew time of less than one. */
const takeoverAdverts = 3.7;

/** Chooses the traffic by which a move is judged, and has the firewalls count its packets. */
export class TrafficJudge {
  readonly #dependencies: TrafficJudgeDependencies;
  readonly #counters: CounterService;

  constructor(dependencies: TrafficJudgeDependencies) {
    const { member, kernel } = dependencies;
    this.#dependencies = dependencies;
    this.#counters = new CounterService({
      ...member.dependencies,
      calls: member.parts.calls,
      kernel,
      arrival: () => {
        const groups = member.parts.firewall?.groups ?? [];
        const arriving = groups.flatMap(({ pathChecks }) =>
          pathChecks?.isArriving ? pathChecks : [],
        );
        const arrivalMs = Math.max(0, ...arriving.map((it) => it.arrivalMs));
        return { isArriving: arriving.length > 0, arrivalMs };
      },
    });
  }

  /** Never rejects. */
  async watch(move: Move, progress: Progress): Promise<TrafficWatch> {
    const { options, parts } = this.#dependencies.member;
    const { request, plan, tries } = move;
    const id = `${request.id} ${tries}`;
    const waitMs = sampleMs[request.kind === 'hand-over' ? 'handOver' : 'planned'];
    let reason = `There was no traffic to judge by: ${options.node} forwarded no replicated session in both directions, and no new connections.`;
    try {
      if (request.origin !== options.node)
        reason = `${request.origin} had the traffic, and did not answer. It may run an older release.`;
      else if (!parts.firewall?.meter?.isIdle) {
        const sample = await this.#sample(id, plan.groups, waitMs);
        if (sample.sessions.length + sample.services.length > 0)
          return await this.#watch(id, move, progress, sample);
      }
    } catch (error) {
      reason = countingFailure(options.node, error);
    }
    return {
      untilMoved: async () => undefined,
      judge: async () => ({ stops: 'nothing', conclusion: untested(progress.target, reason) }),
      afterReturn: async () => untested(progress.target, reason),
      close: () => this.#counters.end(id),
    };
  }

  /** Begins to count this firewall's traffic before a change of its rules. Never rejects. @param release frees the firewall for moves */
  async watchRules(id: string, release: () => void): Promise<RulesWatch> {
    const { options, parts, dependencies } = this.#dependencies.member;
    const counters = this.#counters;
    const ports = {
      node: options.node,
      read: async () => (await counters.read(id)).counts,
      sleep: (ms: number) => pause(dependencies.clock, ms),
      close: () => counters.end(id).finally(release),
    };
    if (parts.firewall?.meter?.wasQuietFor(sampleMs.planned)) return new RulesWatch([], ports);
    try {
      const groups = options.groups.map(({ name }) => name);
      const { sessions, services } = await this.#sample(id, groups, sampleMs.planned);
      await counters.watch(
        id,
        sessions,
        services.map(({ service }) => service),
      );
      const watch = new RulesWatch([...sessions, ...services], ports);
      await watch.takeBaseline();
      return watch;
    } catch (error) {
      return new RulesWatch([], ports, countingFailure(options.node, error));
    }
  }

  stop(): Promise<void> {
    return this.#counters.end();
  }

  async #sample(id: string, groups: readonly string[], waitMs: number): Promise<Sample> {
    const { dependencies, selectors } = this.#dependencies.member;
    await this.#counters.use(id, ({ counter }) => counter.sample());
    await pause(dependencies.clock, waitMs);
    const counts = await this.#counters.use(id, ({ counter }) => counter.read());
    return await chooseSample(counts, {
      scan: this.#dependencies.kernel.scan,
      moves: (flow: FlowFields) => groups.some((it) => selectors.isIn(it, flow)),
      isReplicated: (flow: FlowFields) => dependencies.table.find(flow) >= 0,
    });
  }

  async #watch(id: string, move: Move, progress: Progress, sample: Sample): Promise<TrafficWatch> {
    const { options, parts, dependencies } = this.#dependencies.member;
    const { sessions, services } = sample;
    const { targets } = move.plan;
    const groups = parts.firewall?.groups ?? [];
    const [counters, mover] = [this.#counters, this.#dependencies.mover()];
    const request = {
      verb: 'watch',
      keys: sessions.map(({ key }) => key),
      services: services.map(({ service }) => service),
    } as const;
    await counters.watch(id, sessions, request.services);
    const started = new Map(targets.map((it) => [it, counters.ask(it, id, request)]));
    await Promise.allSettled(started.values());
    const readTargets = async (announces: boolean): Promise<Reading> => {
      // Free paths may lead through any of them.
      const counting = mover === 'free' ? targets : [progress.target];
      const read = { verb: 'read', announces } as const;
      const answers = await Promise.all(
        counting.map((it) => started.get(it)!.then(() => counters.ask(it, id, read))),
      );
      return {
        counts: answers[0]!.counts!.map((_, at) => sumOf(answers.map((it) => it.counts![at]!))),
        isArriving: answers.some((it) => it.isArriving),
        arrivalMs: answers[0]!.arrivalMs,
      };
    };
    const scene = {
      origin: options.node,
      get target() {
        return progress.target;
      },
      mover,
    };
    const advertMs = Math.max(0, ...groups.map(({ activity }) => activity.advertIntervalMs ?? 0));
    const watch = new SessionWatch(
      [...sessions, ...services],
      {
        scene,
        findings: move.findings,
        isOnlyTry: move.request.kind === 'hand-over',
        waitMs: move.request.waitMs,
        takeoverMs: takeoverAdverts * advertMs,
      },
      {
        read: (firewall, announces) =>
          firewall === 'origin' ? counters.read(id) : readTargets(announces),
        whereabouts: () => progress.state,
        isHookRunning: () => parts.firewall?.hook?.isMoving ?? false,
        pathFailure: () =>
          groups
            .flatMap(({ pathChecks }) => pathChecks?.statusOf(progress.target)?.findings ?? [])
            .find(({ state }) => state === 'fails')?.message,
        nowMs: () => dependencies.clock.nowMs(),
        sleep: (ms) => pause(dependencies.clock, ms),
        close: async () => {
          const ends = targets.map((it) => counters.ask(it, id, { verb: 'end' }));
          await Promise.allSettled([counters.end(id), ...ends]);
        },
      },
    );
    if (move.request.kind !== 'hand-over') await watch.takeBaseline();
    return watch;
  }
}
