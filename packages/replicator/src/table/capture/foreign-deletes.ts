import type { NodeDependencies } from '../../log/node-context.ts';
import { countBy } from '../../metrics.ts';

/** `programOf` names the program that has a netlink port id, if it still runs. */
type Context = NodeDependencies & { readonly programOf: (portId: number) => string | null };

const reportAfterMs = 1_000;
const programsMax = 64;

/** Logs which program has deleted flows. A flush arrives as one DESTROY for each flow, so it logs once a second. */
export class ForeignDeletes {
  readonly #context: Context;
  readonly #programs = new Map<number, { portId: number; program: string; flows: number }>();

  constructor(context: Context) {
    this.#context = context;
  }

  note(portId: number, outcome: 'replicated' | 'restored'): void {
    const { counters, clock, logger, programOf } = this.#context;
    countBy(counters.foreignDeletes, outcome);
    const known = this.#programs.get(portId);
    if (known !== undefined) known.flows += 1;
    if (known !== undefined || this.#programs.size >= programsMax) return;
    const details = { portId, program: programOf(portId) ?? 'unknown, it has ended', flows: 1 };
    const what = outcome === 'restored' ? 'they are restored' : 'their end is replicated';
    this.#programs.set(portId, details);
    clock.setTimer(reportAfterMs, () => {
      this.#programs.delete(portId);
      logger.warn(details, `another program deleted flows, ${what}`);
    });
  }
}
