import { flowNumber } from '../load/flow-plan.ts';
import { FlowSet } from '../load/flow-set.ts';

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
