import type { Clock, Consensus, HostFacts } from '../../base/ports.ts';
import type { PeerCalls } from '../../cluster/calls/peer-calls.ts';
import { formats, topic } from '../../cluster/calls/topic.ts';
import type { SurveyReport } from '../../views/admin-port.ts';

export interface SurveyDependencies {
  readonly consensus: Consensus;
  readonly clock: Clock;
  readonly calls: PeerCalls;
  /** Reads how this machine is set up. */
  readonly hostFacts: () => Promise<HostFacts>;
}

const hostFactsTopic = topic('host-facts', formats.none, formats.json<HostFacts>());

/** Asks every member how its machine is set up, so that the members can be compared. */
export class Survey {
  readonly #timeoutMs: number;
  readonly #dependencies: SurveyDependencies;
  #running: Promise<SurveyReport> | null = null;

  constructor({ surveyMs }: { readonly surveyMs: number }, dependencies: SurveyDependencies) {
    this.#timeoutMs = surveyMs;
    this.#dependencies = dependencies;
    dependencies.calls.serve(hostFactsTopic, dependencies.hostFacts);
  }

  /** A caller that comes while the members are being asked gets the same report. */
  run(): Promise<SurveyReport> {
    this.#running ??= this.#ask().finally(() => {
      this.#running = null;
    });
    return this.#running;
  }

  async #ask(): Promise<SurveyReport> {
    const { consensus, clock, calls } = this.#dependencies;
    const members = consensus.status().members.map(({ id }) => id);
    const startMs = clock.nowMs();
    const answers = await calls.askAll(members, hostFactsTopic, undefined, this.#timeoutMs);
    const nodes = members.map((node) => {
      const { wallClockMs = 0, facts = {} } = answers.get(node) ?? {};
      return { node, answered: answers.has(node), wallClockMs, facts };
    });
    return { durationMs: Math.round(clock.nowMs() - startMs), nodes };
  }
}
