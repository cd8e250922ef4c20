import { type FlowFields, FlowKeyProbe, FlowRecord } from '@raftwall/flow-table';
import { Protocol } from '@raftwall/netlink/constants';
import { copyOfFlow } from '../../replication/flows/packed-flows.ts';
import { isReplied } from '../../replication/flows/tcp-tracking.ts';
import type { DumpObserver } from '../../replication/resync/scan.ts';

const newestMax = 128;
/** Of TCP, and again of the other protocols. */
const olderMax = 32;

/** Keeps those of the unreplied flows that have the most time left. Their replies are the most likely to be repeated. */
export class YoungestUnreplied {
  readonly #sizeMax: number;
  readonly #tcp: FlowRecord[] = [];
  readonly #others: FlowRecord[] = [];

  /** @param sizeMax Of TCP, and again of the other protocols. */
  constructor(sizeMax: number) {
    this.#sizeMax = sizeMax;
  }

  get flows(): FlowRecord[] {
    return [...this.#tcp, ...this.#others];
  }

  offer(entry: FlowFields): void {
    const best = entry.protocol === Protocol.tcp ? this.#tcp : this.#others;
    if (entry.timeoutSeconds <= (best[this.#sizeMax - 1]?.timeoutSeconds ?? 0)) return;
    best[Math.min(best.length, this.#sizeMax - 1)] = copyOfFlow(entry);
    best.sort((left, right) => right.timeoutSeconds - left.timeoutSeconds);
  }
}

/** The keys of flows that may get no reply in this kernel. They come from the events and from the dumps of resyncs, so a sample needs no dump. */
export class UnrepliedCandidates {
  readonly #isCandidate: (flow: FlowFields) => boolean;
  readonly #newest = Array.from({ length: newestMax }, () => new FlowRecord());
  /** The new flows since the last `take`. */
  #noted = 0;
  #older = new YoungestUnreplied(olderMax);

  constructor(isWanted: (flow: FlowFields) => boolean) {
    this.#isCandidate = (flow) => !isReplied(flow) && isWanted(flow);
  }

  noteNew(entry: FlowFields): void {
    this.#newest[this.#noted % newestMax]!.copyKeyFrom(entry);
    this.#noted += 1;
  }

  /** A look-up has found the entry. @returns whether it is still a candidate, which the next `take` may have too */
  keep(entry: FlowFields): boolean {
    const isKept = this.#isCandidate(entry);
    if (isKept) this.#older.offer(entry);
    return isKept;
  }

  /** A dump begins. @returns an observer that also passes the dump on to `other` */
  observe(other: DumpObserver | null): DumpObserver {
    const found = new YoungestUnreplied(olderMax);
    return {
      onEntry: (entry, isInTable) => {
        other?.onEntry(entry, isInTable);
        if (this.#isCandidate(entry)) found.offer(entry);
      },
      onEnd: () => {
        other?.onEnd();
        this.#older = found;
      },
    };
  }

  /** @returns each key once, and forgets them */
  take(): FlowRecord[] {
    const flows = [...this.#newest.slice(0, this.#noted).map(copyOfFlow), ...this.#older.flows];
    this.#noted = 0;
    this.#older = new YoungestUnreplied(olderMax);
    const probe = new FlowKeyProbe();
    return [...new Map(flows.map((it) => [probe.set(it).text(), it])).values()];
  }
}
