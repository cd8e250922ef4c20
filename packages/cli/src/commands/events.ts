import type { AdminClient, Timeline, TimelineQuery } from '@raftwall/admin-api/client';
import type { Run } from '../context.ts';
import { EXIT } from '../exit-codes.ts';
import { printable } from '../output/printable.ts';
import { timelineText } from '../output/timeline-text.ts';
import { styled } from '../terminal.ts';
import { type PeriodOptions, periodOf } from '../times.ts';

const newestShown = 50;
const pageEvents = 1_000;

/** `events`: what has happened on all members, oldest first. */
export function events(options: PeriodOptions): Run {
  const period = periodOf(options);
  return async ({ client, terminal, json }) => {
    const isWhole = json || period.sinceMs !== undefined;
    const reading = isWhole
      ? readAll(client, period)
      : client.timeline({ ...period, limit: newestShown });
    const { events: list, truncated, warnings } = await reading;
    if (json) await terminal.out(list.map((it) => `${printable(JSON.stringify(it))}\n`).join(''));
    else if (list.length === 0) await terminal.out('No events were recorded in this period.\n');
    else await terminal.out(timelineText(list, (style, text) => styled(terminal, style, text)));
    if (truncated)
      terminal.err(
        `These are the newest ${list.length} events. Use --since and --until for older ones.\n`,
      );
    for (const warning of warnings) terminal.err(`warning: ${printable(warning)}\n`);
    return EXIT.done;
  };
}

/** Page by page into the past. */
async function readAll(client: AdminClient, period: TimelineQuery): Promise<Timeline> {
  let all = await client.timeline({ ...period, limit: pageEvents });
  while (all.truncated && all.events.length > 0) {
    const untilMs = all.events[0]!.atMs;
    const page = await client.timeline({ ...period, untilMs, limit: pageEvents });
    // A page may end within a millisecond. The next one has all of that.
    const later = all.events.filter(({ atMs }) => atMs > untilMs);
    const warnings = [...new Set([...all.warnings, ...page.warnings])];
    all = { ...page, events: [...page.events, ...later], warnings };
    if ((page.events[0]?.atMs ?? untilMs) >= untilMs) break;
  }
  return all;
}
