import { randomUUID } from 'node:crypto';
import type { FlowFields } from '@raftwall/flow-table';
import { pause } from '../../tasks.ts';
import type { AdministeredNode } from '../member/administered-node.ts';
import { CounterService } from './counter-service.ts';
import type { Mover } from './judgement.ts';
import type { DrillKernel } from './port.ts';
import { chooseSessions, type SampledSession } from './session-sample.ts';
import { countingFailure, SessionWatch, type TrafficWatch } from './session-watch.ts';
import { untested } from './traffic-report.ts';

export interface TrafficJudgeDependencies {
  readonly kernel: DrillKernel;
  readonly member: AdministeredNode;
  readonly mover: () => Mover;
}

const sampleMs = 2_200;

/** Chooses the sessions by which a drill is judged, and has both firewalls count their packets. */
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
    });
  }

  async watch(target: string, group: string): Promise<TrafficWatch> {
    const drill = randomUUID();
    const { node } = this.#dependencies.member.options;
    let reason = `There was no traffic to judge by: ${node} forwarded no replicated session in both directions. Keep one busy, and repeat the drill.`;
    try {
      const sessions = await this.#sample(drill, group);
      if (sessions.length > 0) return await this.#watch(drill, target, sessions);
    } catch (error) {
      reason = countingFailure(node, error);
    }
    return {
      follow: async () => false,
      conclude: async () => untested(reason),
      close: () => this.#counters.end(drill),
    };
  }

  stop(): Promise<void> {
    return this.#counters.end();
  }

  async #sample(drill: string, group: string): Promise<SampledSession[]> {
    const { dependencies, selectors } = this.#dependencies.member;
    await this.#counters.use(drill, ({ counter }) => counter.sample());
    await pause(dependencies.clock, sampleMs);
    const counts = await this.#counters.use(drill, ({ counter }) => counter.read());
    const shouldSurvive = (flow: FlowFields): boolean =>
      dependencies.table.find(flow) >= 0 && selectors.isIn(group, flow);
    return await chooseSessions(counts, this.#dependencies.kernel.scan, shouldSurvive);
  }

  async #watch(
    drill: string,
    target: string,
    sessions: readonly SampledSession[],
  ): Promise<TrafficWatch> {
    const { member, mover } = this.#dependencies;
    const counters = this.#counters;
    const keys = sessions.map(({ key }) => key);
    await counters.watch(drill, sessions);
    const started = counters.ask(target, drill, { verb: 'watch', keys });
    await started.catch(() => 'is thrown by the first reading');
    const scene = { origin: member.options.node, target, mover: mover() };
    const watch = new SessionWatch(scene, sessions, {
      read: (firewall) =>
        firewall === 'origin'
          ? counters.read(drill)
          : started.then(() => counters.ask(target, drill, { verb: 'read' })),
      isHookRunning: () => member.parts.firewall?.hook?.isMoving ?? false,
      pathFailure: () =>
        member.parts.firewall?.groups
          ?.flatMap(({ reach }) => reach?.statusOf(target)?.findings ?? [])
          .find(({ state }) => state === 'fails')?.message,
      sleep: (ms) => pause(member.dependencies.clock, ms),
      close: async () => {
        await Promise.allSettled([
          counters.end(drill),
          counters.ask(target, drill, { verb: 'end' }),
        ]);
      },
    });
    await watch.takeBaseline();
    return watch;
  }
}
