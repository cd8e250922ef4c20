import { type FlowFields, FlowKeyProbe, FlowRecord } from '@raftwall/flow-table';
import { handshakeProtocols } from '../flows/admission.ts';
import { natStatus } from '../flows/flow-place.ts';
import { KeyQueue } from '../flows/key-queue.ts';
import { isReplied } from '../flows/tcp-tracking.ts';
import type { DataContext } from './context.ts';
import type { LocalEvents } from './local-events.ts';

/** The flows that began within the same `cohortMs`. They are looked up together. */
interface Cohort {
  readonly sinceMs: number;
  readonly keys: KeyQueue;
  /** For each key, in the same order: the timeout that the flow's first packet has set. */
  readonly timeoutsSeconds: number[];
}

const cohortMs = 250;
const cohortBytesMax = 256 * 1024;
/** A flow is looked up at these ages. By the last age, a flow without a second packet has expired. */
const agesMs = [3_000, 6_000, 12_000, 20_000, 32_000];
const lookupsMax = 250;
/** A timeout counts as renewed if the expiry has moved by this much. A smaller difference may come from rounding. */
const movedSecondsMin = 1.5;

/**
 * Finds the streams that nobody answers, such as syslog, so that they are replicated. A stream's later packets cause no event, but they
 * renew the entry's timeout, and a look-up shows that. The entries of a flood get one packet each, so they are never renewed. Flows beyond
 * `lookupsMax` in a cohort are left to a resync.
 */
export class OneWayFlows {
  readonly #context: DataContext;
  readonly #local: LocalEvents;
  readonly #key = new FlowKeyProbe();
  /** For each of `agesMs`: the cohorts that wait for that look-up, oldest first. */
  readonly #lines = agesMs.map((): Cohort[] => []);

  constructor(context: DataContext, local: LocalEvents) {
    this.#context = context;
    this.#local = local;
  }

  get dueMs(): number {
    let dueMs = Infinity;
    for (let at = 0; at < agesMs.length; at += 1)
      dueMs = Math.min(dueMs, (this.#lines[at]![0]?.sinceMs ?? Infinity) + agesMs[at]!);
    return dueMs;
  }

  onNew(key: FlowKeyProbe, entry: FlowFields): void {
    const { admission, nowMs } = this.#context;
    // A stream without NAT needs no replication, because its next packet makes the same entry on any firewall.
    if ((entry.status & natStatus) === 0) return;
    if (isReplied(entry) || handshakeProtocols.has(entry.protocol) || !admission.admitsUnreplied)
      return;
    const line = this.#lines[0]!;
    if (nowMs - (line.at(-1)?.sinceMs ?? -Infinity) >= cohortMs) line.push(cohortOf(nowMs));
    const { keys, timeoutsSeconds } = line.at(-1)!;
    if (keys.push(key)) timeoutsSeconds.push(entry.timeoutSeconds);
  }

  async check(): Promise<void> {
    for (const [at, line] of this.#lines.entries()) {
      while (line.length > 0 && line[0]!.sinceMs + agesMs[at]! <= this.#context.nowMs) {
        const left = await this.#lookUp(line.shift()!);
        if (left.keys.count > 0) this.#lines[at + 1]?.push(left);
      }
    }
  }

  /** @returns the flows that still have had one packet only */
  async #lookUp({ sinceMs, keys, timeoutsSeconds }: Cohort): Promise<Cohort> {
    const context = this.#context;
    const { newEntries, admission, nowMs } = context;
    const [flows, firstSeconds]: [FlowRecord[], number[]] = [[], []];
    for (let at = 0; flows.length < lookupsMax && keys.shift(this.#key); at += 1) {
      if (!newEntries.has(this.#key.hash)) continue;
      flows.push(new FlowRecord());
      this.#key.unpack(flows.at(-1)!);
      firstSeconds.push(timeoutsSeconds[at]!);
    }
    const left = cohortOf(sinceMs);
    await context.lookUp(flows, (entry, group, at) => {
      if (isReplied(entry) || !admission.passes(entry)) return;
      const movedSeconds = entry.timeoutSeconds + (nowMs - sinceMs) / 1000 - firstSeconds[at]!;
      if (movedSeconds >= movedSecondsMin) this.#local.open(entry, group);
      else if (left.keys.push(this.#key.set(entry))) left.timeoutsSeconds.push(firstSeconds[at]!);
    });
    return left;
  }
}

function cohortOf(sinceMs: number): Cohort {
  return { sinceMs, keys: new KeyQueue(cohortBytesMax), timeoutsSeconds: [] };
}
