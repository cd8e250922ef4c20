import {
  type AdminClient,
  type ChangeQuery,
  type ClientFlowQuery,
  type FlowOrderResult,
  type FlowView,
  RefusedError,
} from '@raftwall/admin-api/client';
import type { CommandContext, Run } from '../context.ts';
import { UsageError } from '../errors.ts';
import { EXIT } from '../exit-codes.ts';
import { type FlowFilterOptions, flagOf } from '../flow-filters.ts';
import { flowLine } from '../output/flow-line.ts';
import { jsonText } from '../output/table.ts';

export type { FlowFilterOptions };

const ADDRESS_FILTERS = ['src', 'dst', 'replySrc', 'replyDst', 'natAddress'];

/** Lines that are written at once. */
const CHUNK_LINES = 512;

/** `flows`: a line for each flow, as `conntrack -L` has it, or NDJSON. */
export function flows(options: FlowFilterOptions): Run {
  const { key, ...query } = queryOf(options);
  if (key !== undefined) return oneFlow(key);
  return async (context) => {
    const text = context.json
      ? (flow: FlowView) => JSON.stringify(flow)
      : (it: FlowView) => flowLine(it);
    await orLocally(context, (consistency) =>
      printFlows(context, { ...query, ...consistency }, text),
    );
    return EXIT.done;
  };
}

/** `flows --count`. */
export function countFlows(options: FlowFilterOptions): Run {
  const { key, limit, ...query } = queryOf(options);
  if (key !== undefined || limit !== undefined) {
    throw new UsageError('--count cannot be used with --key or --limit');
  }
  return async (context) => {
    const { client, terminal, json } = context;
    const count = await orLocally(context, (consistency) =>
      client.countFlows({ ...query, ...consistency }),
    );
    await terminal.out(json ? jsonText({ count }) : `${count}\n`);
    return EXIT.done;
  };
}

/** Without a quorum, warns and reads this node's own flows. */
async function orLocally<T>(
  { terminal, client }: CommandContext,
  read: (consistency: Pick<ClientFlowQuery, 'consistency'>) => Promise<T>,
): Promise<T> {
  try {
    return await read({});
  } catch (error) {
    if (!(error instanceof RefusedError) || error.problem !== 'no-quorum') throw error;
    const { quorum, vrrp } = await client.status();
    const source =
      !quorum && vrrp?.state === 'MASTER'
        ? "this node's flows, as its kernel has them"
        : "this node's flows, which may be out of date";
    terminal.err(`raftwall: ${error.message}\nraftwall: showing ${source}\n`);
    return await read({ consistency: 'local' });
  }
}

function oneFlow(key: string): Run {
  return async (context) => {
    const { client, terminal, json } = context;
    const flow = await orLocally(context, (consistency) => client.flow(key, consistency));
    await terminal.out(`${json ? JSON.stringify(flow) : flowLine(flow)}\n`);
    return EXIT.done;
  };
}

/** `flows mark MARK`: sets the mark of the matching flows. */
export function markFlows(text: string, options: FlowFilterOptions, all: boolean): Run {
  const mark = wholeNumber('the mark', text);
  if (mark > 0xffff_ffff) throw new UsageError(`the mark ${text} has more than 32 bits`);
  const query = changeQueryOf('mark', options, all);
  return async (context) => {
    const result = await context.client.orderFlows({ query, mark }, { all });
    await printResult(context, 'marked', result, query);
    return EXIT.done;
  };
}

/** `flows delete`: ends the matching flows. */
export function deleteFlows(options: FlowFilterOptions, all: boolean): Run {
  const query = changeQueryOf('delete', options, all);
  return async (context) => {
    const result = await context.client.orderFlows({ query }, { all });
    await printResult(context, 'deleted', result, query);
    return EXIT.done;
  };
}

async function printResult(
  { terminal, json }: CommandContext,
  verb: 'deleted' | 'marked',
  { flows: count, skipped, unconfirmed }: FlowOrderResult,
  query: ChangeQuery,
): Promise<void> {
  await terminal.out(
    json ? jsonText({ [verb]: count, skipped, unconfirmed }) : `${count} flows ${verb}\n`,
  );
  if (unconfirmed.length > 0) terminal.err(unconfirmedText(unconfirmed));
  // Without a filter, the member links always match.
  if (skipped > 0 && Object.keys(query).length > 0) {
    const command = verb === 'deleted' ? 'conntrack -D' : 'conntrack -U';
    terminal.err(
      `raftwall: ${skipped} matching connections start or end on a firewall, and were not ${verb}. Use ${command} for those.\n`,
    );
  }
}

export function unconfirmedText(members: readonly string[]): string {
  return `raftwall: not confirmed by ${members.join(', ')}. If the traffic moves to such a firewall before it is in sync, repeat the command there.\n`;
}

/** `flows limit COUNT`: how many flows the table may hold, on all members. */
export function limitFlows(count: string, filters: FlowFilterOptions): Run {
  if (Object.keys(filters).length > 0) throw new UsageError('flows limit takes no filter');
  const flowsMax = wholeNumber('flows limit', count);
  return async ({ client, terminal, json }) => {
    await client.limitFlows(flowsMax);
    const text = `the flow limit is now ${flowsMax} on all members\n`;
    await terminal.out(json ? jsonText({ flowsMax }) : text);
    return EXIT.done;
  };
}

/** Prints flows as they arrive, without holding them. */
export async function printFlows(
  { client, terminal }: Pick<CommandContext, 'terminal'> & { client: Pick<AdminClient, 'flows'> },
  query: ClientFlowQuery,
  text: (flow: FlowView) => string,
): Promise<void> {
  let lines: string[] = [];
  for await (const flow of client.flows(query)) {
    lines.push(text(flow));
    if (lines.length < CHUNK_LINES) continue;
    await terminal.out(`${lines.join('\n')}\n`);
    lines = [];
  }
  if (lines.length > 0) await terminal.out(`${lines.join('\n')}\n`);
}

function changeQueryOf(verb: string, options: FlowFilterOptions, all: boolean): ChangeQuery {
  const { limit, ...query } = queryOf(options);
  if (limit !== undefined) throw new UsageError(`--limit cannot be used with flows ${verb}`);
  if (Object.keys(query).length === 0 && !all) {
    throw new UsageError(`flows ${verb} needs a filter, or --all for every flow`);
  }
  return query;
}

/** @throws {UsageError} If a number is none. */
export function queryOf(options: FlowFilterOptions): ClientFlowQuery {
  const { key, proto, state, ...rest } = options;
  const query: Record<string, string | number> = {};
  if (key !== undefined) query['key'] = key.toLowerCase();
  if (proto !== undefined) query['proto'] = proto.toLowerCase();
  if (state !== undefined) query['state'] = state.toUpperCase();
  for (const [name, text] of Object.entries(rest)) {
    query[name] = ADDRESS_FILTERS.includes(name) ? text : wholeNumber(flagOf(name), text);
  }
  return query;
}

/** As in conntrack(8), numbers may be hexadecimal, such as marks. */
function wholeNumber(what: string, text: string): number {
  const isNumber = /^(\d+|0x[0-9a-f]+)$/i.test(text);
  if (!isNumber) throw new UsageError(`${what} must be a whole number, not ${text}`);
  return Number(text);
}
