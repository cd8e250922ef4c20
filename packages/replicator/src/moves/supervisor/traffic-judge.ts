import type { FlowFields } from '@raftwall/flow-table';
import { pause, until } from '../../base/tasks.ts';
import type { MovingNode } from '../moving-node.ts';
import { CounterService } from './counter-service.ts';
import type { Mover } from './judgement.ts';
import type { CountingKernel } from './port.ts';
import { RulesWatch } from './rules-watch.ts';
import { sumOf } from './session-history.ts';
import { chooseSample, type Sample } from './session-sample.ts';
import {
  countingFailure,
  type Reading,
  SessionWatch,
  type TrafficWatch,
  type WatchedMove,
} from './session-watch.ts';
import type { MovePlan } from './supervisor-topic.ts';
import { type Undo, untested } from './traffic-report.ts';

export interface TrafficJudgeDependencies {
  readonly kernel: CountingKernel;
  readonly member: MovingNode;
  readonly mover: () => Mover;
}

/** VRRP needs three adverts for a hand-over, and the sample must end before that. */
const sampleMs = { planned: 2_200, handOver: 300 } as const;
const otherMoveMsMax = 20_000;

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
      isArriving: () =>
        member.parts.firewall?.groups?.some((it) => it.pathChecks?.isArriving) === true,
    });
  }

  /** Never rejects. */
  async watch(move: WatchedMove): Promise<TrafficWatch> {
    const { options, parts } = this.#dependencies.member;
    const { id } = move.plan;
    let reason = `There was no traffic to judge by: ${options.node} forwarded no replicated session in both directions, and no new connections.`;
    try {
      const sample = parts.firewall?.meter?.isIdle ? null : await this.#sample(move.plan);
      if (sample !== null && sample.sessions.length + sample.services.length > 0)
        return await this.#watch(move, sample);
    } catch (error) {
      reason = countingFailure(options.node, error);
    }
    return {
      follow: async () => false,
      conclude: async () => untested(reason),
      close: () => this.#counters.end(id),
    };
  }

  /** Begins to count this firewall's traffic before a change of its rules. Never rejects. */
  async watchRules(id: string): Promise<RulesWatch> {
    const { options, parts, dependencies } = this.#dependencies.member;
    const counters = this.#counters;
    const ports = {
      node: options.node,
      read: async () => (await counters.read(id)).counts,
      sleep: (ms: number) => pause(dependencies.clock, ms),
      close: () => counters.end(id),
    };
    // A failback that is being judged has the counters, and its pause is not one of the new rules.
    await until(dependencies.clock, () => !counters.isLeased, { timeoutMs: otherMoveMsMax });
    if (parts.firewall?.meter?.wasQuietFor(sampleMs.planned)) return new RulesWatch([], ports);
    try {
      const groups = options.groups.map(({ name }) => name);
      const { sessions, services } = await this.#sample({ id, groups });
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

  async #sample(plan: Pick<MovePlan, 'id' | 'groups'> & Partial<MovePlan>): Promise<Sample> {
    const { dependencies, selectors } = this.#dependencies.member;
    await this.#counters.use(plan.id, ({ counter }) => counter.sample());
    await pause(dependencies.clock, sampleMs[plan.kind === 'hand-over' ? 'handOver' : 'planned']);
    const counts = await this.#counters.use(plan.id, ({ counter }) => counter.read());
    return await chooseSample(counts, {
      scan: this.#dependencies.kernel.scan,
      moves: (flow: FlowFields) => plan.groups.some((it) => selectors.isIn(it, flow)),
      isReplicated: (flow: FlowFields) => dependencies.table.find(flow) >= 0,
    });
  }

  async #watch(move: WatchedMove, { sessions, services }: Sample): Promise<TrafficWatch> {
    const { member, kernel } = this.#dependencies;
    const { id, targets } = move.plan;
    const [counters, mover] = [this.#counters, this.#dependencies.mover()];
    const request = {
      verb: 'watch',
      keys: sessions.map(({ key }) => key),
      services: services.map(({ service }) => service),
    } as const;
    await counters.watch(id, sessions, request.services);
    const started = new Map(targets.map((it) => [it, counters.ask(it, id, request)]));
    await Promise.allSettled(started.values());
    const readTargets = async (): Promise<Reading> => {
      // Free paths may lead through any of them.
      const counting = mover === 'free' ? targets : [move.target];
      const answers = await Promise.all(
        counting.map((it) => started.get(it)!.then(() => counters.ask(it, id, { verb: 'read' }))),
      );
      return {
        counts: answers[0]!.counts!.map((_, at) => sumOf(answers.map((it) => it.counts![at]!))),
        isArriving: answers.some((it) => it.isArriving),
      };
    };
    const scene = {
      origin: member.options.node,
      get target() {
        return move.target;
      },
      mover,
      undo: undoOf(move.plan),
    };
    const watch = new SessionWatch(scene, [...sessions, ...services], {
      read: (firewall) => (firewall === 'origin' ? counters.read(id) : readTargets()),
      isHookRunning: () => member.parts.firewall?.hook?.isMoving ?? false,
      pathFailure: () =>
        member.parts.firewall?.groups
          ?.flatMap(({ pathChecks }) => pathChecks?.statusOf(move.target)?.findings ?? [])
          .find(({ state }) => state === 'fails')?.message,
      isAlive: (host) => kernel.isAlive(host),
      sleep: (ms) => pause(member.dependencies.clock, ms),
      close: async () => {
        const ends = targets.map((it) => counters.ask(it, id, { verb: 'end' }));
        await Promise.allSettled([counters.end(id), ...ends]);
      },
    });
    if (move.plan.kind !== 'hand-over') await watch.takeBaseline();
    return watch;
  }
}

function undoOf({ kind, isForced }: MovePlan): Undo {
  if (isForced) return 'never';
  return kind === 'hand-over' ? 'total-loss' : 'any-loss';
}
