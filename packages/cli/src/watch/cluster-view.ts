import { stripVTControlCharacters } from 'node:util';
import type { NodeEvent, NodeStatus } from '@raftwall/admin-api/client';
import { eventLine } from '../output/event-line.ts';
import { statusText } from '../output/status-text.ts';
import type { ScreenSize } from '../screen.ts';
import { type Style, styled, type Terminal } from '../terminal.ts';
import type { Rates } from './look.ts';

/** What the live view shows. */
export interface ClusterView {
  /** The newest look; null before the first. */
  readonly status: NodeStatus | null;
  /** null while it is not known. */
  readonly rates: Rates | null;
  /** Oldest first. */
  readonly events: readonly NodeEvent[];
  /** Why the node does not answer; null if it does. */
  readonly lost: string | null;
}

/** The lines of the live view, the newest events last: as many of them as there is room for. */
export function clusterViewLines(
  view: ClusterView,
  { rows, columns }: ScreenSize,
  terminal: Pick<Terminal, 'isInteractive'>,
): readonly string[] {
  const paint = (style: Style, text: string) => styled(terminal, style, text);
  const state = [
    ...linkLines(view, paint),
    ...(view.status === null ? [] : statusLines(view.status, columns, terminal)),
    ...(view.status === null ? [] : ['', ratesLine(view.rates)]),
  ];
  // On a small terminal the details make way for the newest event.
  const head = [...state.slice(0, Math.max(1, rows - 3)), '', paint('bold', 'EVENTS')];
  const room = Math.max(1, rows - head.length);
  const events = view.events.slice(-room).map((event) => eventLine(event, paint));
  return [...head, ...(events.length === 0 ? ['none yet'] : events)];
}

/** The summary and the problems are wrapped: cut short, "Sessions would not survive" could lose its "not". */
function statusLines(
  status: NodeStatus,
  columns: number,
  terminal: Pick<Terminal, 'isInteractive'>,
): string[] {
  const lines = statusText(status, terminal, 'live').trimEnd().split('\n');
  const tableAt = lines.findIndex((line) => line.startsWith('MEMBER '));
  return lines.flatMap((line, at) => (at < tableAt ? wrap(line, columns) : line));
}

function wrap(text: string, columns: number): string[] {
  const [first = '', ...words] = text.split(' ');
  const lines = [first];
  for (const word of words) {
    const longer = `${lines.at(-1)} ${word}`;
    if (stripVTControlCharacters(longer).length > columns) lines.push(`  ${word}`);
    else lines[lines.length - 1] = longer;
  }
  return lines;
}

function linkLines(
  { lost, status }: ClusterView,
  paint: (style: Style, text: string) => string,
): readonly string[] {
  if (lost !== null)
    return [paint('bad', lost), paint('dim', 'retrying; press Ctrl-C to exit'), ''];
  return status === null ? ['waiting for the first answer'] : [];
}

function ratesLine(rates: Rates | null): string {
  if (rates === null) return 'rates    not known yet';
  const { events, operations, entries } = rates;
  return `rates    ${perSecond(events)} kernel events, ${perSecond(operations)} operations applied, ${perSecond(entries)} log entries a second`;
}

function perSecond(rate: number): string {
  return rate < 10 ? rate.toFixed(1) : Math.round(rate).toLocaleString('en-US');
}
