import type {
  CountingKernel,
  EntryLookup,
  EntryScan,
  SessionCounter,
} from '../../src/moves/judge/port.ts';
import { noCounts, type SessionCounts, type Side } from '../../src/moves/judge/session-history.ts';
import { copyOfFlow } from '../../src/replication/flows/packed-flows.ts';
import { originalKeyOf } from '../conntrack-model.ts';
import type { Host } from '../sim-host.ts';
import type { SimProcess } from '../sim-process.ts';

const exits = ['wan', 'lan'] as const;

/** A daemon's nftables counters for sessions. A conntrack entry has the id of its connection. */
export class CountingModel implements CountingKernel {
  /** When the daemon has last repeated the gratuitous ARP. */
  announcedAtMs = Number.NEGATIVE_INFINITY;
  readonly #host: Host;
  readonly #process: SimProcess;
  readonly #counts = new Map<number, SessionCounts>();
  readonly #acks = new Set<string>();
  #isSampling = false;

  constructor(host: Host, process: SimProcess) {
    this.#host = host;
    this.#process = process;
  }

  onArrived(id: number, side: Side): void {
    const counts = this.#counts.get(id);
    if (counts !== undefined) counts[side].arrived += 1;
  }

  /** @param ack null for UDP */
  onForwarded(id: number, side: Side, ack: number | null, isLarge: boolean): void {
    if (this.#isSampling) this.#watch([id]);
    const counts = this.#counts.get(id)?.[side];
    if (counts === undefined) return;
    counts.forwarded += 1;
    counts.large = Number(isLarge);
    counts.exit = exits[side];
    const key = `${id} ${side} ${ack}`;
    if (ack !== null && !this.#acks.has(key)) counts.acked += 1;
    this.#acks.add(key);
  }

  readonly scan: EntryScan = async (visit) => {
    await this.#process.sleep(this.#host.plan.dumpMs);
    for (const { flow } of this.#host.conntrack.entries)
      visit(Object.assign(copyOfFlow(flow), { id: flow.mark }));
  };

  async newCounter(): Promise<SessionCounter> {
    const load = async (isSampling: boolean, ids: readonly number[]): Promise<void> => {
      await this.#process.sleep(this.#host.world.random.between(10, 100));
      this.#isSampling = isSampling;
      this.#counts.clear();
      this.#acks.clear();
      this.#watch(ids);
    };
    return {
      sample: () => load(true, []),
      watch: (ids) => load(false, ids),
      watchAlso: async (ids) => this.#watch(ids),
      read: async () => ({ sessions: structuredClone(this.#counts), services: new Map() }),
      remove: () => load(false, []),
    };
  }

  newLookup(): EntryLookup {
    const { conntrack } = this.#host;
    return {
      idsOf: async (flows) =>
        flows.map((it) => conntrack.find(originalKeyOf(it))?.flow.mark ?? null),
      stop: async () => {},
    };
  }

  announce(): void {
    this.announcedAtMs = this.#host.world.nowMs;
  }

  #watch(ids: readonly number[]): void {
    for (const id of ids) if (!this.#counts.has(id)) this.#counts.set(id, noCounts());
  }
}
