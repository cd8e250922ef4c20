import type { TimelineEvent } from '@raftwall/admin-api/client';
import type { Style } from '../terminal.ts';
import { localDate, localTime, localZone } from '../times.ts';
import { printable } from './printable.ts';

const styles: Readonly<Record<string, Style>> = { warning: 'warn', error: 'bad' };

/** A heading for each day, and a line for each event with its sample below. */
export function timelineText(
  events: readonly TimelineEvent[],
  paint: (style: Style, text: string) => string,
): string {
  const widthOf = (field: 'node' | 'kind'): number =>
    events.reduce((width, it) => Math.max(width, printable(it[field]).length), 0);
  const widths = { node: widthOf('node'), kind: widthOf('kind') };
  const lines: string[] = [];
  let lastHeading = '';
  for (const { atMs, node, kind, severity, message, sample } of events) {
    const time = new Date(atMs);
    const heading = `${localDate(time)} (${localZone(time)})`;
    if (heading !== lastHeading) lines.push(paint('bold', heading));
    lastHeading = heading;
    const place = `${localTime(time)}  ${printable(node).padEnd(widths.node)}`;
    const label = printable(kind).padEnd(widths.kind);
    lines.push(`${place}  ${paint(styles[severity] ?? 'dim', label)}  ${printable(message)}`);
    const indent = ' '.repeat(`${place}  ${label}    `.length);
    for (const it of sample) lines.push(indent + printable(it));
  }
  return `${lines.join('\n')}\n`;
}
