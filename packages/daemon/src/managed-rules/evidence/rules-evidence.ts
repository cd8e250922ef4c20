import { type PeerCalls, Turns } from '@raftwall/replicator';
import { rulesTopics, type WatchRequest } from '../rules-topics.ts';
import { ChangeWatch, type ChangeWatchDependencies } from './change-watch.ts';
import type { Findings } from './findings.ts';

export interface RulesEvidenceDependencies
  extends Pick<ChangeWatchDependencies, 'firewall' | 'links'> {
  readonly node: string;
  readonly calls: PeerCalls;
  /** Logs it, and adds it to the timeline. */
  readonly warn: (message: string) => void;
  /** A change has begun or ended. */
  readonly onChange: () => Promise<void>;
}

/** Of a member that has restarted since the change began. */
const noFindings: Findings = { failures: [], warnings: [], traffic: null };

/** Measures what a change of the rules does on this member. A firewall undoes one that blocks the cluster, without any other member. */
export class RulesEvidence {
  readonly #dependencies: RulesEvidenceDependencies;
  readonly #turns = new Turns();
  #watch: ChangeWatch | null = null;

  constructor(dependencies: RulesEvidenceDependencies) {
    const { calls, onChange } = dependencies;
    this.#dependencies = dependencies;
    calls.serve(rulesTopics.watch, (request) => this.#turns.take(() => this.#begin(request)));
    calls.serve(rulesTopics.judge, async ({ id, isLoaded }) => {
      const watch = this.#watch?.id === id ? this.#watch : null;
      if (isLoaded) watch?.noteLoad();
      const [findings] = await Promise.all([watch?.findings(), onChange()]);
      return findings ?? noFindings;
    });
    calls.serve(rulesTopics.end, async (id) => {
      if (this.#watch?.id === id) void this.#watch.close();
      await onChange();
      return true as const;
    });
  }

  stop(): Promise<void> {
    return this.#turns.take(async () => this.#watch?.close());
  }

  async #begin(request: WatchRequest): Promise<true> {
    const { node, calls, firewall, links, warn } = this.#dependencies;
    const { id, isForced } = request;
    await this.#watch?.close();
    const watch = new ChangeWatch(request, {
      firewall,
      links,
      isLoaded: async () =>
        (await calls.ask(node, rulesTopics.state, null))?.unconfirmed?.id === id,
      onFailure: async (failures) => {
        warn(`With the new rules on ${node}, ${failures.join(', and ')}.`);
        if (!isForced) await calls.ask(node, rulesTopics.cancel, id);
      },
    });
    await watch.begin();
    this.#watch = watch;
    return true;
  }
}
