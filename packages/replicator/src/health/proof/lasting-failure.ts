import type { FlowFields, FlowRecord } from '@raftwall/flow-table';
import { sameKey } from '../../replication/flows/flow-place.ts';
import { copyOfFlow } from '../../replication/flows/packed-flows.ts';

/** A single flush by another program fails the proofs for 10 s, and is repaired by then. */
const lastingMs = 15_000;
/** Proofs come every two seconds. Without them, the last result is soon out of date. */
const rememberedMs = 5_000;
const flowsMax = 16;

interface Sighting {
  readonly sinceMs: number;
  lastMs: number;
}

/** A standby's own record of the proofs that it has failed. Only a fault of its kernel that lasts makes it not ready. */
export class LastingFailure {
  #kernel: (Sighting & { text: string }) | null = null;
  readonly #lacking = new Map<FlowRecord, Sighting>();

  /** Why it is not ready, or null. */
  textAt(nowMs: number): string | null {
    const counts = (it: Sighting): boolean => hasLasted(it) && isRecent(it, nowMs);
    if (this.#kernel !== null && counts(this.#kernel))
      return `its proof keeps failing: ${this.#kernel.text}`;
    return [...this.#lacking.values()].some(counts)
      ? 'its proof keeps failing: replicated flows are missing or differ in its kernel'
      : null;
  }

  /** The flows that have been missing for long. The next sample may lack them, so the standby has to check them itself. */
  get overdue(): FlowRecord[] {
    return [...this.#lacking].filter(([, it]) => hasLasted(it)).map(([flow]) => flow);
  }

  /**
   * @param failure Of the kernel as a whole.
   * @param lacking The flows that the table has, and the kernel has not.
   */
  note(failure: string | null, lacking: readonly FlowFields[], nowMs: number): void {
    const before = this.#kernel;
    const sinceMs = before !== null && isRecent(before, nowMs) ? before.sinceMs : nowMs;
    this.#kernel = failure === null ? null : { text: failure, sinceMs, lastMs: nowMs };
    for (const [flow, it] of this.#lacking) if (!isRecent(it, nowMs)) this.#lacking.delete(flow);
    for (const flow of lacking) {
      const known = [...this.#lacking].find(([it]) => sameKey(it, flow))?.[1];
      if (known !== undefined) known.lastMs = nowMs;
      else if (this.#lacking.size < flowsMax)
        this.#lacking.set(copyOfFlow(flow), { sinceMs: nowMs, lastMs: nowMs });
    }
  }
}

function hasLasted({ sinceMs, lastMs }: Sighting): boolean {
  return lastMs - sinceMs >= lastingMs;
}

function isRecent({ lastMs }: Sighting, nowMs: number): boolean {
  return nowMs - lastMs <= rememberedMs;
}
