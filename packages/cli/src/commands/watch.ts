import {
  type FlowEvent,
  groupedProblems,
  type NodeStatus,
  plannedText,
} from '@raftwall/admin-api/client';
import type { CommandContext, Run } from '../context.ts';
import { UsageError } from '../errors.ts';
import { EXIT } from '../exit-codes.ts';
import { eventLine } from '../output/event-line.ts';
import { flowLine } from '../output/flow-line.ts';
import { type Style, styled } from '../terminal.ts';
import { LiveWatch } from '../watch/live-watch.ts';
import { type FlowFilterOptions, queryOf } from './flows.ts';

/**
 * `watch [--recent COUNT]`: on a terminal the cluster as it is, drawn anew at every change; else a line on how things are and a line
 * for each event, until interrupted.
 */
export function watch(recentText: string | undefined): Run {
  const recent = recentText === undefined ? 0 : Number(recentText);
  if (recentText !== undefined && !/^\d+$/.test(recentText)) {
    throw new UsageError(`--recent needs a whole number of events, not ${recentText}`);
  }
  return async (context) => {
    const { terminal, json } = context;
    if (!json && terminal.screen !== null) await new LiveWatch(terminal.screen, context).run();
    else await watchLines(context, recent);
    return EXIT.done;
  };
}

async function watchLines(context: CommandContext, recent: number): Promise<void> {
  const { client, terminal, json } = context;
  const paint = (style: Style, text: string) => styled(terminal, style, text);
  if (!json) await terminal.out(`${paint('dim', summary(await client.status()))}\n`);
  await printUntilStopped(context, client.events(terminal.stopped, { recent }), (event) =>
    json ? JSON.stringify(event) : eventLine(event, paint),
  );
}

/** `flows watch`: a line for each flow that comes, changes or goes, in the style of `conntrack -E`. */
export function watchFlows(options: FlowFilterOptions): Run {
  const { key, limit, ...query } = queryOf(options);
  if (key !== undefined || limit !== undefined) {
    throw new UsageError('flows watch does not take --key or --limit');
  }
  return async (context) => {
    const { client, terminal, json } = context;
    await printUntilStopped(context, client.flowEvents(query, terminal.stopped), (event) =>
      json ? JSON.stringify(event) : flowEventLine(event),
    );
    return EXIT.done;
  };
}

async function printUntilStopped<T>(
  { terminal }: Pick<CommandContext, 'terminal'>,
  events: AsyncIterable<T>,
  text: (event: T) => string,
): Promise<void> {
  try {
    for await (const event of events) await terminal.out(`${text(event)}\n`);
  } catch (error) {
    // The person had enough: that is how watching ends.
    if (!terminal.stopped.aborted) throw error;
  }
}

function summary({ health }: NodeStatus): string {
  const problems = groupedProblems(health).flatMap((it) => [
    `${it.severity}: ${it.message} [${it.code}]`,
    ...it.consequences.map(({ message, code }) => `  effect: ${message} [${code}]`),
  ]);
  const planned = plannedText(health);
  if (planned !== null) problems.push(`planned: ${planned}`);
  return [health.summary, ...problems].join('\n');
}

/** `[NEW]`, `[UPDATE]` and `[DESTROY]` stand right in ten columns, as conntrack(8) has them. */
function flowEventLine(event: FlowEvent): string {
  const label = `[${event.kind.toUpperCase()}]`.padStart(10);
  if (event.kind !== 'gap') return `${label} ${flowLine(event.flow)}`;
  const { missed } = event;
  return missed === null
    ? `${label} a snapshot replaced the table; its changes are not shown`
    : `${label} ${missed} changes are not shown: they arrived faster than they could be sent`;
}
