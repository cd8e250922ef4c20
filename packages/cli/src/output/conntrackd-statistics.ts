import type { NodeStatus } from '@raftwall/admin-api/client';

/** A count; null if the daemon did not report it. */
type Count = number | null;

/** The values behind conntrackd's headings. */
export interface StatisticsSource {
  readonly status: NodeStatus;
  /** The sum of a metric's samples whose name and labels begin with this text. */
  metric(name: string): Count;
  /** Flows or expectations that this node is the source of. */
  ownEntries(table: 'ct' | 'expect'): Promise<number>;
  /** The interface of this member's address. */
  readonly device: string;
  readonly eventBufferBytes: Count;
  readonly nowSeconds: number;
}

/** conntrackd's text for each topic of `-s`. A line that raftwall has no true value for is left out. */
export const CONNTRACKD_TOPICS = {
  network: (source) => networkText(source) + trafficText(source),
  cache: cacheText,
  runtime: runtimeText,
  link: linkText,
  rsqueue: ({ status }) => `resent queue (len=${uncommitted(status)})\n`,
  process: () => '',
  queue: queueText,
  ct: (source) => summaryText(source, 'ct'),
  expect: (source) => summaryText(source, 'expect'),
} as const satisfies Record<string, (source: StatisticsSource) => string | Promise<string>>;

async function summaryText(source: StatisticsSource, table: 'ct' | 'expect'): Promise<string> {
  const total = table === 'ct' ? source.status.flows : source.status.expectations;
  const own = Math.min(total, await source.ownEntries(table));
  const active = (count: number): string => `current active connections:\t${column(count)}\n`;
  const malformed = source.metric('raftwall_transport_bad_frames_total');
  return `cache internal:
${active(own)}
cache external:
${active(total - own)}
cache stats:
${active(total)}${table === 'ct' ? operationsText(source) : ''}
traffic processed:
${'not counted'.padStart(20)}

${trafficText(source)}message tracking:
${pair([malformed, 'Malformed msgs'], [0, 'Lost msgs'])}
`;
}

/** The table counts its operations as a whole, not by the node that they came from. */
function operationsText({ metric }: StatisticsSource): string {
  const lines = [
    ['created', 'create'],
    ['updated', 'update'],
    ['destroyed', 'delete'],
  ].map(([name, operation]) => {
    const count = metric(`raftwall_apply_operations_total{operation="${operation}"`);
    return `connections ${name}:\t\t${column(count)}\n`;
  });
  return lines.join('');
}

async function cacheText({ status, ownEntries }: StatisticsSource): Promise<string> {
  const own = Math.min(status.flows, await ownEntries('ct'));
  const cache = (name: string, count: number): string =>
    `cache:${name}\tactive objects:\t\t${column(count)}\n\tactive/total entries:\t\t${column(count)}/${column(count)}\n\n`;
  return cache('internal', own) + cache('external', status.flows - own);
}

/** The Raft log has no gaps, so no message is lost or out of order. */
function networkText({ metric }: StatisticsSource): string {
  return `network statistics:
\trecv:
\t\tMalformed messages:\t${column(metric('raftwall_transport_bad_frames_total'), 20)}
\tsend:
\t\tMalformed messages:\t${column(metric('raftwall_transport_dropped_oversize_total'), 20)}

sequence tracking statistics:
\trecv:
\t\tPackets lost:\t\t${column(0, 20)}
\t\tPackets before:\t\t${column(0, 20)}

`;
}

function trafficText(source: StatisticsSource): string {
  const state = hasPeer(source.status) ? 'connected' : 'disconnected';
  return `TCP traffic (active device=${source.device}) server=${state} client=${state}:\n${countersText(source)}`;
}

function linkText(source: StatisticsSource): string {
  const state = hasPeer(source.status) ? 'RUNNING' : 'DOWN';
  return `TCP traffic device=${source.device} status=${state} role=ACTIVE:\n${countersText(source)}`;
}

function countersText({ metric }: StatisticsSource): string {
  const count = (name: string): Count => metric(`raftwall_transport_${name}`);
  return [
    pair([count('sent_bytes_total'), 'Bytes sent'], [count('received_bytes_total'), 'Bytes recv']),
    pair(
      [count('sent_frames_total'), 'Pckts sent'],
      [count('received_frames_total'), 'Pckts recv'],
    ),
    pair([count('dropped_'), 'Error send'], [count('bad_frames_total'), 'Error recv']),
    '\n',
  ].join('');
}

function runtimeText({ status, metric, eventBufferBytes, nowSeconds }: StatisticsSource): string {
  const startSeconds = metric('process_start_time_seconds');
  return `daemon uptime: ${startSeconds === null ? 'unknown' : uptimeText(nowSeconds - startSeconds)}

netlink stats:
\tevents received:\t${column(metric('raftwall_capture_events_total'), 20)}
\tevents filtered:\t${column(metric('raftwall_capture_outside_'), 20)}
\tnetlink overrun:\t\t${column(status.kernel.overruns)}
\tresync with kernel table:\t${column(metric('raftwall_reconciles_total'))}
\tcurrent buffer size (in bytes):\t${column(eventBufferBytes)}

runtime stats:
\tchild process failed:\t\t${column(0)}

`;
}

function uptimeText(seconds: number): string {
  const minutes = Math.floor(Math.max(0, seconds) / 60);
  const [days, hours] = [Math.floor(minutes / 1440), Math.floor(minutes / 60) % 24];
  const dayText = days === 0 ? '' : `${days} day${days > 1 ? 's' : ''} `;
  return `${dayText}${hours === 0 ? '' : `${hours} h `}${minutes % 60} min`;
}

/** The log is the only queue: nothing waits for a reconnect or a resend anywhere else. */
function queueText({ status }: StatisticsSource): string {
  const queue = (name: string, count: number): string =>
    `queue ${name}:\ncurrent elements:\t\t${column(count)}\n\n`;
  const waiting = uncommitted(status);
  const queues = queue('txqueue', 0) + queue('errorq', 0) + queue('rsqueue', waiting);
  return `allocated queue nodes:\t\t${column(waiting)}\n\n${queues}`;
}

/** Batches that were sent and are not acknowledged yet. */
function uncommitted({ capture }: NodeStatus): number {
  return Math.max(0, capture.lastProposed - capture.lastApplied);
}

function hasPeer({ members, node }: NodeStatus): boolean {
  return members.some(({ id, reachable }) => id !== node && reachable);
}

function pair(...cells: readonly (readonly [Count, string])[]): string {
  return `${cells.map(([count, name]) => `${column(count, 20)} ${name}`).join(' ')}\n`;
}

function column(count: Count, width = 12): string {
  return String(count ?? 'unknown').padStart(width);
}
