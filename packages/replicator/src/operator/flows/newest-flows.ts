import { copiedWindowMs, rareWindowMs } from '../../base/options.ts';
import { pause, until } from '../../base/tasks.ts';
import { formats, topic } from '../../cluster/calls/topic.ts';
import { activeOf } from '../../cluster/role/state.ts';
import type { AdministeredNode } from '../member/administered-node.ts';

/** The log index at which a member has committed the flows that its kernel had when it was asked. */
export const committedFlows = topic('committed-flows', formats.none, formats.number);

/** By then an active node has committed without being asked. */
const commitMs = rareWindowMs + copiedWindowMs;

/** The active nodes gather new flows for most of a second. This has them commit at once, for a reader of the table. */
export class NewestFlows {
  readonly #node: AdministeredNode;

  constructor(node: AdministeredNode) {
    this.#node = node;
    node.parts.calls.serve(committedFlows, () => this.#commit());
  }

  /** @param isLocal whether the reader accepts older data, so that a slow cluster must not delay it much */
  async wait(isLocal: boolean): Promise<void> {
    const { parts, dependencies } = this.#node;
    if (!parts.consensus.status().quorum) return;
    const actives = new Set(dependencies.state.groups().flatMap((it) => activeOf(it) ?? []));
    const timeoutMs = isLocal ? copiedWindowMs : commitMs;
    await Promise.race([
      Promise.all([...actives].map((id) => this.#waitFor(id, timeoutMs))),
      pause(dependencies.clock, timeoutMs),
    ]);
  }

  async #waitFor(active: string, timeoutMs: number): Promise<void> {
    const { clock } = this.#node.dependencies;
    if (active === this.#node.options.node) return await this.#node.settle();
    const index = await this.#node.parts.calls.ask(active, committedFlows, undefined, {
      timeoutMs,
    });
    if (index === null) return;
    await until(clock, () => this.#node.appliedIndex >= index, { timeoutMs, lookMs: 2 });
  }

  async #commit(): Promise<number> {
    await this.#node.settle();
    return this.#node.appliedIndex;
  }
}
