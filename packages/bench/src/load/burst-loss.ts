import type { FlowSet } from './flow-set.ts';
import { type PacketLoad, scripts } from './packet-plan.ts';

/** One load of a burst, after the crash. Its flows are numbered from 0. */
interface Outcome {
  readonly load: PacketLoad;
  /** From the start of the burst to the crash. */
  readonly elapsedMs: number;
  /** The flows that had passed the active firewall. */
  readonly opened: FlowSet;
  readonly standbys: readonly FlowSet[];
}

/** Each loss is that of the worst standby. */
export interface Loss {
  readonly lost: number;
  readonly percent: number;
  /** From the time at which the oldest lost flow was due to be open, so a late source cannot lower it. 0 without a loss. */
  readonly oldestMs: number;
  /** Lost flows that are older than one that arrived. A mere backlog leaves none. */
  readonly skipped: number;
  /** Flows a second that really opened. */
  readonly reached: number;
}

export function lossOf({ load, elapsedMs, opened, standbys }: Outcome): Loss {
  const firstAgeMs = elapsedMs - scripts[load.kind].steps.at(-1)!.atMs;
  const lost = Math.max(...standbys.map((it) => opened.missingIn(it)));
  const isLost = (flow: number): boolean =>
    opened.has(flow) && standbys.some((it) => !it.has(flow));
  let oldest = 0;
  while (lost > 0 && !isLost(oldest)) oldest += 1;
  return {
    lost,
    percent: (100 * lost) / opened.size,
    oldestMs: lost === 0 ? 0 : firstAgeMs - (1_000 * oldest) / load.perSecond,
    skipped: Math.max(...standbys.map((it) => opened.missingIn(it, it.last))),
    reached: (1_000 * opened.size) / firstAgeMs,
  };
}
