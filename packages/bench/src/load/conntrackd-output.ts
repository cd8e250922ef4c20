import { flowNumber } from './flow-plan.ts';
import { FlowSet } from './flow-set.ts';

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

/** How many entries the external cache has created since the start, by `conntrackd -s`. @throws {Error} If the text lacks that. */
export function parseCreated(statistics: string): number {
  const found = /^cache external:.*?connections created:\s*(\d+)/ms.exec(statistics);
  if (found === null) throw new Error(`conntrackd reports no external cache:\n${statistics}`);
  return Number(found[1]);
}
