import type { NodeEvent } from '@raftwall/admin-api/client';
import type { Style } from '../terminal.ts';
import { printable } from './printable.ts';

/** What happened on a node, as one line. */
export function eventLine(
  { atMs, kind, message, details }: NodeEvent,
  paint: (style: Style, text: string) => string,
): string {
  const words = Object.entries(details).map(([name, value]) => printable(`${name}=${value}`));
  const text = `${paint('dim', new Date(atMs).toISOString())}  ${kind.padEnd(10)}  ${printable(message)}`;
  return words.length === 0 ? text : `${text}  ${paint('dim', words.join(' '))}`;
}
