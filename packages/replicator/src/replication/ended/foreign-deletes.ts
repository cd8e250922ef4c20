import type { FlowFields } from '@raftwall/flow-table';
import { countBy } from '../../base/metrics.ts';
import { sampleFlowsMax } from '../../cluster/log/event-log.ts';
import type { NodeContext } from '../../cluster/log/node-context.ts';
import { flowText } from '../flows/flow-text.ts';

/** `programOf` names the program that has a netlink port id, if it still runs. */
interface Context extends Pick<NodeContext, 'clock' | 'counters' | 'events' | 'logger'> {
  readonly programOf: (portId: number) => string | null;
}
type Outcome = 'replicated' | 'restored';

interface Deletes {
  readonly atMs: number;
  readonly program: string | null;
  readonly outcome: Outcome;
  readonly sample: string[];
  flows: number;
}

const reportAfterMs = 1_000;
const programsMax = 64;

/**
 * Reports which program has deleted flows. A flush arrives as one DESTROY for each flow, so each program's deletes are gathered for a
 * second and reported together.
 */
export class ForeignDeletes {
  readonly #context: Context;
  /** The deletes that are not reported yet, by the netlink port id of the program that made them. */
  readonly #programs = new Map<number, Deletes>();

  constructor(context: Context) {
    this.#context = context;
  }

  note(portId: number, outcome: Outcome, flow: FlowFields): void {
    countBy(this.#context.counters.foreignDeletes, outcome);
    const deletes = this.#programs.get(portId) ?? this.#begin(portId, outcome);
    if (deletes === null) return;
    deletes.flows += 1;
    if (deletes.sample.length < sampleFlowsMax) deletes.sample.push(flowText(flow));
  }

  #begin(portId: number, outcome: Outcome): Deletes | null {
    const { clock, programOf } = this.#context;
    if (this.#programs.size >= programsMax) return null;
    const deletes = { atMs: Date.now(), program: programOf(portId), outcome, sample: [], flows: 0 };
    this.#programs.set(portId, deletes);
    clock.setTimer(reportAfterMs, () => this.#report(portId, deletes));
    return deletes;
  }

  #report(portId: number, { atMs, program, outcome, sample, flows }: Deletes): void {
    const { logger, events } = this.#context;
    const isUndone = outcome === 'restored';
    this.#programs.delete(portId);
    logger.warn(
      { portId, program: program ?? 'unknown, it has ended', flows, sample },
      `another program deleted flows, ${isUndone ? 'they are restored' : 'their end is replicated'}`,
    );
    events.noteAction({ kind: 'foreign-delete', atMs, portId, program, flows, sample, isUndone });
  }
}
