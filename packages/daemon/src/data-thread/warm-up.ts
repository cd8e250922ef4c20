import { setTimeout as pause } from 'node:timers/promises';
import { OperationWriter } from '@raftwall/flow-table';
import { Protocol } from '@raftwall/netlink';
import type { ReplicatorOptions } from '@raftwall/replicator';
import {
  DataLoop,
  type DataPorts,
  type FromDataThread,
  Reason,
  RecordReader,
  RecordWriter,
  type ToDataThread,
} from '@raftwall/replicator/data-loop';
import { SyntheticKernel } from './synthetic-kernel.ts';

type Settings = Extract<ToDataThread, { kind: 'settings' }>['settings'];

/** An active node and its standby. */
interface Pair {
  /** The active node's kernel, and what that node has passed to its main thread. */
  readonly kernel: SyntheticKernel;
  readonly events: Uint8Array[];
  readonly loops: readonly DataLoop[];
}

/** The second is odd, so that both pairs commit. */
const [rounds, roundsPerCommit] = [400, 25];
const nodes = ['active', 'standby'];

/** With the usual caches, each loop would leave 6 MiB of garbage. */
class SmallLoop extends DataLoop {
  protected override readonly setup = {
    cacheSizes: { commits: 1 << 12, newEntries: 1 << 12, pendingRecords: 1 << 12 },
    random: Math.random,
  };
}

/**
 * Runs synthetic flows between data loops of its own, so that V8 has compiled the code of both roles before the first burst. They share
 * nothing with the real one, and have no sockets.
 *
 * @param isBusy whether real work goes first
 */
export async function warmUp(
  options: ReplicatorOptions,
  real: DataPorts,
  isBusy: () => boolean,
): Promise<void> {
  // Node.js does this for a link's first TLS handshake. The first time, V8 discards all compiled code that reads a Uint8Array.
  Object.setPrototypeOf(new Uint8Array(1), Buffer.prototype);
  // With one active node, V8 would compile that node's own callbacks into the code, and discard the code at the first real flow.
  const pairs = [startPair(options, real), startPair(options, real)];
  for (let round = 1; round <= rounds; round += 1) {
    await pause(1);
    while (isBusy()) await pause(100);
    const { kernel, loops, events } = pairs[round % pairs.length]!;
    await kernel.runFlows(hasSync(options));
    if (round % roundsPerCommit === 0) commit(loops, events.splice(0), round);
  }
  for (const loop of pairs.flatMap(({ loops }) => loops)) loop.onMessage({ kind: 'stop' });
}

function startPair(options: ReplicatorOptions, real: DataPorts): Pair {
  const kernels = nodes.map(() => new SyntheticKernel());
  const events: Uint8Array[] = [];
  const loops: DataLoop[] = nodes.map(
    (node, at) =>
      new SmallLoop({
        ...real,
        kernel: kernels[at]!,
        replyQueue: kernels[at]!.replyQueue,
        arrivalQueue: null,
        refusalQueue: null,
        challengeQueue: null,
        sendToPeer: (_, bytes) => {
          loops[1 - at]!.onPeerMessage(node, bytes);
          return true;
        },
        post: (message: FromDataThread) => {
          if (at === 0 && message.kind === 'events') events.push(message.records);
        },
      }),
  );
  for (const [at, loop] of loops.entries())
    for (const message of startOf(options, at)) loop.onMessage(structuredClone(message));
  return { kernel: kernels[0]!, loops, events };
}

function hasSync({ replication }: ReplicatorOptions): boolean {
  return (
    replication?.default === 'sync' || (replication?.rules ?? []).some((it) => it.mode === 'sync')
  );
}

/** The operator's filters would leave the synthetic flows out. */
function startOf(real: ReplicatorOptions, at: number): ToDataThread[] {
  const options: ReplicatorOptions = {
    ...real,
    node: nodes[at]!,
    groups: [{ name: 'default', select: null, virtualAddresses: [] }],
    domain: {
      ...real.domain,
      protocols: [Protocol.tcp, Protocol.udp],
      ignorePrefixes: ['127.0.0.0/8'],
      ignoreEndpoints: [],
      onlyPrefixes: [],
      zones: [],
    },
    capture: { ...real.capture, tcpStates: [], marks: [] },
    replication: { ...real.replication!, default: hasSync(real) ? 'sync' : 'async', rules: [] },
  };
  const peers = [nodes[1 - at]!];
  const group: Required<Settings['groups'][number]> = {
    mode: at === 0 ? 'active' : 'standby',
    epoch: 1,
    active: nodes[0]!,
    isMaster: at === 0,
    forwards: false,
    wasMaster: false,
    hasResumed: false,
    hasTenure: true,
    hasLostTraffic: false,
    isOnlyForwarder: at === 0,
    resyncedLosses: 1,
    isTableFull: false,
  };
  const settings: Required<Settings> = {
    number: at,
    firewalls: 2,
    isSteered: false,
    peers,
    standbys: peers,
    hasQuorum: true,
    isInSync: true,
    needsLog: false,
    commitsRarely: true,
    timeouts: real.applier,
    groups: [group],
  };
  return [
    { kind: 'start', options, index: 0, id: 0 },
    { kind: 'settings', settings },
  ];
}

/** Logs the new flows among the events, and gives the standby their rows. */
function commit(loops: readonly DataLoop[], events: readonly Uint8Array[], index: number): void {
  const [operations, rows, generations] = [
    new OperationWriter(),
    new RecordWriter(),
    [] as number[],
  ];
  for (const bytes of events) {
    for (const reader = new RecordReader().reset(bytes); reader.next(); ) {
      if (reader.value <= 0) continue;
      operations.create(reader.flow);
      rows.add(reader.flow, Reason.missing, reader.value);
      generations.push(reader.value);
    }
  }
  const batch = {
    operations: operations.finish(),
    generations: new Uint8Array(Float64Array.from(generations).buffer),
    revoked: undefined,
    closed: undefined,
  };
  for (const loop of loops) loop.onMessage(structuredClone({ kind: 'commit', index, ...batch }));
  loops[1]!.onMessage(
    structuredClone({ kind: 'write', records: rows.take(), outageSeconds: null, id: 0 }),
  );
}
