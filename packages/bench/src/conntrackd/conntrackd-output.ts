import { flowNumber } from '../load/flow-plan.ts';
import { FlowSet } from '../load/flow-set.ts';

/** What `conntrackd -s network` says of lost messages; null where it does not. */
export interface NetworkStatistics {
  readonly packetsLost: number | null;
  /** Times that its kernel socket overran, of `conntrackd -s runtime`. */
  readonly netlinkOverruns: number | null;
}

/** Reads `conntrackd -s network` and `conntrackd -s runtime`. */
export function parseStatistics(network: string, runtime: string): NetworkStatistics {
  return {
    packetsLost: numberBehind(/Packets lost:\s+(\d+)/, network),
    netlinkOverruns: numberBehind(/[Nn]etlink overrun:?\s+(\d+)/, runtime),
  };
}

function numberBehind(pattern: RegExp, text: string): number | null {
  const found = pattern.exec(text)?.[1];
  return found === undefined ? null : Number(found);
}

/** The load's flows in `conntrackd -e ct`, one a line with the original tuple first, that are answered. */
export function parseCache(text: string): FlowSet {
  const found = new FlowSet();
  for (const line of text.split('\n')) {
    const source = /src=([\d.]+)/.exec(line)?.[1];
    const port = /sport=(\d+)/.exec(line)?.[1];
    if (source === undefined || port === undefined || line.includes('[UNREPLIED]')) continue;
    const number = flowNumber(source.split('.').map(Number), Number(port));
    if (number >= 0) found.add(number);
  }
  return found;
}
