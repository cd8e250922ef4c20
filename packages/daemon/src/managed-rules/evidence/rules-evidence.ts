import type { PeerCalls, RulesWatch, TrafficJudge } from '@raftwall/replicator';
import { rulesTopics } from '../rules-topics.ts';

/** Measures what a change of the rules does on this member. */
export class RulesEvidence {
  #watch: { readonly id: string; readonly watch: RulesWatch } | null = null;

  serve(calls: PeerCalls, judge: TrafficJudge | undefined): void {
    calls.serve(rulesTopics.sample, async (id) => {
      await this.#watch?.watch.close();
      if (judge) this.#watch = { id, watch: await judge.watchRules(id) };
      return true as const;
    });
    calls.serve(rulesTopics.judge, (id) =>
      this.#watch?.id === id ? this.#watch.watch.conclude() : undefined,
    );
  }
}
