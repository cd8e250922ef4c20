import type { FlowFields, FlowKeyProbe } from '@raftwall/flow-table';
import { copyOfFlow } from '../flows/packed-flows.ts';
import type { GroupContext } from '../group-context.ts';

type Context = Pick<GroupContext, 'clock' | 'counters' | 'dispatch' | 'kernel' | 'options'>;

/**
 * Flows that must be read from the kernel, because their events lack attributes that the log needs. They are looked up in batches. Flows
 * beyond `lookupsMax` are left to a resync.
 */
export class FlowLookups {
  readonly #context: Context;
  /** The flows that wait for their look-up, oldest first. */
  readonly #waiting = new Map<string, { readonly flow: FlowFields; readonly sinceMs: number }>();
  #isRunning = false;

  constructor(context: Context) {
    this.#context = context;
  }

  /** How long the oldest look-up has been waiting; 0 if there is none. */
  get oldestMs(): number {
    const [oldest] = this.#waiting.values();
    return oldest ? this.#context.clock.nowMs() - oldest.sinceMs : 0;
  }

  add(key: FlowKeyProbe, flow: FlowFields): void {
    const { options, counters, clock } = this.#context;
    if (this.#waiting.size >= options.capture.lookupsMax) counters.lookupsDropped += 1;
    else this.#waiting.set(key.text(), { flow: copyOfFlow(flow), sinceMs: clock.nowMs() });
  }

  /** Cancels the flow's look-up, because a newer event has made its result obsolete. Without a key, all look-ups are cancelled. */
  forget(key?: FlowKeyProbe): void {
    if (key === undefined) this.#waiting.clear();
    else if (this.#waiting.size > 0) this.#waiting.delete(key.text());
  }

  async run(onFound: (entry: FlowFields) => void, onDone: () => void): Promise<void> {
    const { kernel, options, counters, dispatch } = this.#context;
    const onLost = (): void => dispatch({ kind: 'events-lost' });
    if (this.#waiting.size >= options.capture.lookupsMax) onLost();
    if (this.#isRunning || this.#waiting.size === 0) return;
    const asked = [...this.#waiting];
    const flows = asked.map(([, { flow }]) => flow);
    const isCurrent = (at: number): boolean => this.#waiting.get(asked[at]![0]) === asked[at]![1];
    this.#isRunning = true;
    counters.lookups += asked.length;
    await kernel.lookup(flows, 'original', (at, it) => isCurrent(at) && onFound(it)).catch(onLost);
    for (const [at, [name]] of asked.entries()) if (isCurrent(at)) this.#waiting.delete(name);
    this.#isRunning = false;
    onDone();
  }
}
