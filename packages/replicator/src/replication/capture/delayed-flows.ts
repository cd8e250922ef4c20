import { type FlowFields, FlowKeyProbe, FlowRecord } from '@raftwall/flow-table';
import { Alarm } from '../../base/tasks.ts';
import { KeyMemory } from '../flows/key-memory.ts';
import { KeyQueue } from '../flows/key-queue.ts';
import { isClosedTcp } from '../flows/tcp-tracking.ts';
import type { GroupContext } from '../group-context.ts';
import type { Outbox } from './outbox.ts';

/** The waiting flows that have the same delay, oldest first. */
interface Line {
  readonly keys: KeyQueue;
  /** Divides `keys` into runs: the next `count` keys are all due at `dueMs`. */
  readonly runs: { dueMs: number; count: number }[];
}

const Note = { waiting: 1, closed: 2, due: 3 } as const;
const flowsRemembered = 1 << 19;
/** Limits the queue of each delay to about 1,600,000 IPv4 flows. A flow that does not fit is replicated at once. */
const lineBytesMax = 32 * 1024 * 1024;
/** A flow may be released late by this fraction of its delay, so that many flows share one run. */
const tolerance = 0.02;
const keysPerTurn = 4_096;
const pageFlows = 500;

type Context = Pick<GroupContext, 'clock' | 'dataThread' | 'dispatch'>;

/**
 * Flows in mode `delayed` that are too young to be replicated. A flow that closes before its delay is over costs no look-up and no log
 * entry.
 */
export class DelayedFlows {
  readonly #context: Context;
  readonly #outbox: Outbox;
  readonly #lines = new Map<number, Line>();
  /** The `Note` of each flow. The memory is bounded, and a flow whose note was dropped only costs an extra look-up. */
  readonly #notes = new KeyMemory(flowsRemembered);
  readonly #probe = new FlowKeyProbe();
  readonly #alarm: Alarm;
  /**
   * Flows whose delay is over go to the data thread, which looks them up and replicates them. This is the due time of the flows that it is
   * handling now; infinite if there are none.
   */
  #releasedDueMs = Number.POSITIVE_INFINITY;

  constructor(context: Context, outbox: Outbox) {
    this.#outbox = outbox;
    this.#context = context;
    this.#alarm = new Alarm(context.clock, () => void this.#releaseDue());
  }

  /** How long the oldest due flow has been waiting beyond its delay; 0 if no flow is due. */
  get overdueMs(): number {
    return Math.max(
      0,
      this.#context.clock.nowMs() - Math.min(this.#releasedDueMs, this.#nextDueMs),
    );
  }

  isWaiting(probe: FlowKeyProbe): boolean {
    return this.#lines.size > 0 && this.#notes.recall(probe) === Note.waiting;
  }

  /**
   * Handles an event of a flow that is not replicated yet, and starts the flow's delay if need be.
   *
   * @returns whether the flow stays unreplicated for now
   */
  defer(probe: FlowKeyProbe, flow: FlowFields, afterMs: number): boolean {
    if (isClosedTcp(flow)) {
      this.close(probe);
      return true;
    }
    const note = this.#notes.recall(probe);
    return note === Note.waiting || (note !== Note.due && this.#add(probe, afterMs));
  }

  close(probe: FlowKeyProbe): void {
    if (this.#lines.size > 0) this.#notes.remember(probe, Note.closed);
  }

  /** Ends every delay: another node is about to take over. */
  expedite(): void {
    const nowMs = this.#context.clock.nowMs();
    for (const { runs } of this.#lines.values()) {
      for (const run of runs) run.dueMs = Math.min(run.dueMs, nowMs);
    }
    void this.#releaseDue();
  }

  /** Capture starts again and has missed events, so the notes may be outdated. */
  forgetNotes(): void {
    this.#notes.clear();
  }

  get #nextDueMs(): number {
    let dueMs = Number.POSITIVE_INFINITY;
    for (const { runs } of this.#lines.values()) dueMs = Math.min(dueMs, runs[0]?.dueMs ?? dueMs);
    return dueMs;
  }

  #add(probe: FlowKeyProbe, afterMs: number): boolean {
    const line = this.#lines.get(afterMs) ?? { keys: new KeyQueue(lineBytesMax), runs: [] };
    this.#lines.set(afterMs, line);
    if (!line.keys.push(probe)) return false;
    this.#notes.remember(probe, Note.waiting);
    const earliestMs = this.#context.clock.nowMs() + afterMs;
    const last = line.runs.at(-1);
    if (last !== undefined && last.dueMs >= earliestMs) last.count += 1;
    else line.runs.push({ dueMs: earliestMs + tolerance * afterMs, count: 1 });
    this.#alarm.set(line.runs[0]!.dueMs);
    return true;
  }

  async #releaseDue(): Promise<void> {
    const { clock, dataThread, dispatch } = this.#context;
    if (Number.isFinite(this.#releasedDueMs)) return;
    while (this.#nextDueMs <= clock.nowMs() && this.#outbox.hasRoom) {
      const page: FlowRecord[] = [];
      this.#releasedDueMs = this.#nextDueMs;
      for (const line of this.#lines.values()) this.#take(line, clock.nowMs(), page);
      if (page.length === 0) break;
      await dataThread.openDelayed(page).catch(() => dispatch({ kind: 'events-lost' }));
    }
    this.#releasedDueMs = Number.POSITIVE_INFINITY;
    this.#alarm.set(Math.max(this.#nextDueMs, clock.nowMs() + 1));
  }

  #take({ keys, runs }: Line, nowMs: number, page: FlowRecord[]): void {
    for (let left = keysPerTurn; left > 0 && page.length < pageFlows; left -= 1) {
      const run = runs[0];
      if (run === undefined || run.dueMs > nowMs) return;
      run.count -= 1;
      if (run.count === 0) runs.shift();
      keys.shift(this.#probe);
      if (this.#notes.recall(this.#probe) > Note.waiting) continue;
      this.#notes.remember(this.#probe, Note.due);
      page.push(new FlowRecord());
      this.#probe.unpack(page.at(-1)!);
    }
  }
}
