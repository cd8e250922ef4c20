import { type FlowFields, FlowKeyProbe, FlowRecord } from '@raftwall/flow-table';
import { KeyMemory } from '../flows/key-memory.ts';
import { KeyQueue } from '../flows/key-queue.ts';
import { isClosedTcp } from '../flows/tcp-tracking.ts';
import type { Clock } from '../ports.ts';
import { Alarm } from '../tasks.ts';

export interface DelayedFlowsDependencies {
  readonly clock: Clock;
  /** Whether `onDue` may be called now. */
  readonly hasCapacity: () => boolean;
  /** The flow's delay is over, and it may still be open. Only the key fields are set. */
  readonly onDue: (probe: FlowKeyProbe, flow: FlowFields) => void;
  /** After the last `onDue` of a turn. */
  readonly flush: () => void;
}

/** The flows of one delay, oldest first. */
interface Line {
  readonly keys: KeyQueue;
  /** The keys in runs that are due together. */
  readonly runs: { dueMs: number; count: number }[];
}

const Note = { waiting: 1, closed: 2, due: 3 } as const;
const flowsRemembered = 1 << 19;
/** For each delay: about 1,600,000 IPv4 flows. A flow beyond that is replicated at once. */
const lineBytesMax = 32 * 1024 * 1024;
/** A flow is due this part of its delay late at most. */
const tolerance = 0.02;
const keysPerTurn = 4_096;

/** Flows in mode `delayed` that are too young to be replicated. One that closes in time costs no look-up and no log entry. */
export class DelayedFlows {
  readonly #dependencies: DelayedFlowsDependencies;
  readonly #lines = new Map<number, Line>();
  /** A forgotten note costs a look-up. */
  readonly #notes = new KeyMemory(flowsRemembered);
  readonly #probe = new FlowKeyProbe();
  readonly #flow = new FlowRecord();
  readonly #alarm: Alarm;

  constructor(dependencies: DelayedFlowsDependencies) {
    this.#dependencies = dependencies;
    this.#alarm = new Alarm(dependencies.clock, () => this.#releaseDue());
  }

  /** For how long a flow has been due and has had to wait; 0 if none has. */
  get overdueMs(): number {
    return Math.max(0, this.#dependencies.clock.nowMs() - this.#nextDueMs);
  }

  isWaiting(probe: FlowKeyProbe): boolean {
    return this.#lines.size > 0 && this.#notes.recall(probe) === Note.waiting;
  }

  /** An event of a flow that is not replicated yet. @returns whether it stays so for now */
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
    const nowMs = this.#dependencies.clock.nowMs();
    for (const { runs } of this.#lines.values()) {
      for (const run of runs) run.dueMs = Math.min(run.dueMs, nowMs);
    }
    if (this.#nextDueMs <= nowMs) this.#releaseDue();
  }

  clear(): void {
    this.#lines.clear();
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
    const earliestMs = this.#dependencies.clock.nowMs() + afterMs;
    const last = line.runs.at(-1);
    if (last !== undefined && last.dueMs >= earliestMs) last.count += 1;
    else line.runs.push({ dueMs: earliestMs + tolerance * afterMs, count: 1 });
    this.#alarm.set(line.runs[0]!.dueMs);
    return true;
  }

  #releaseDue(): void {
    const { clock, flush } = this.#dependencies;
    const nowMs = clock.nowMs();
    for (const line of this.#lines.values()) this.#release(line, nowMs);
    flush();
    this.#alarm.set(Math.max(this.#nextDueMs, nowMs + 1));
  }

  #release({ keys, runs }: Line, nowMs: number): void {
    const { hasCapacity, onDue } = this.#dependencies;
    for (let left = keysPerTurn; left > 0 && hasCapacity(); left -= 1) {
      const run = runs[0];
      if (run === undefined || run.dueMs > nowMs) return;
      run.count -= 1;
      if (run.count === 0) runs.shift();
      keys.shift(this.#probe);
      if (this.#notes.recall(this.#probe) === Note.closed) continue;
      this.#notes.remember(this.#probe, Note.due);
      this.#probe.unpack(this.#flow);
      onDue(this.#probe, this.#flow);
    }
  }
}
