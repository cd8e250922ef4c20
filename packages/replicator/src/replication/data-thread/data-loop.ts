import { TcpState } from '@raftwall/netlink/constants';
import { DataContext, type DataPorts } from './context.ts';
import { FlowBatch } from './flow-batch.ts';
import {
  DataEvent,
  type DataRequest,
  type DataResult,
  type DataSettings,
  type GroupSettings,
  type ToDataThread,
} from './messages/channel.ts';
import { flowsOf } from './messages/record-list.ts';
import { Rounds } from './rounds.ts';
import { type DataSetup, defaultSetup } from './setup.ts';

export { onBrokenInvariant } from '../../base/invariant.ts';
export type { DataChannel, FromDataThread } from './messages/channel.ts';
export { RecordReader, RecordWriter } from './messages/record-list.ts';
export { Reason } from './planner/plan-facts.ts';
export type { DataPorts, ToDataThread };

/**
 * For how long events are passed on at once to the main thread after a `hurry` message. That message means that the traffic is about to
 * move to another firewall, and its last events must be committed before the move.
 */
const hurryMs = 5_000;

/**
 * The data thread's entry point. The thread takes flows from this kernel to the other firewalls' kernels (docs/internals/data-thread.md).
 * The loop shares no memory with the main thread and does no I/O of its own, so it can run in a worker.
 */
export class DataLoop {
  protected readonly setup: DataSetup = defaultSetup;
  readonly #ports: DataPorts;
  #rounds: Rounds | null = null;

  constructor(ports: DataPorts) {
    this.#ports = ports;
  }

  onPeerMessage(_from: string, bytes: Uint8Array): void {
    this.#rounds?.onPeerMessage(bytes);
  }

  /** The first message must be `start`. */
  onMessage(message: ToDataThread): void {
    if (message.kind === 'start')
      this.#rounds = new Rounds(
        new DataContext(message.options, this.#ports, this.setup),
        new FlowBatch(this.#ports.kernel),
      );
    const rounds = this.#rounds!;
    const { domains, feed } = rounds.context;
    switch (message.kind) {
      case 'commit':
        rounds.add(() => rounds.commits.apply(message));
        break;
      case 'restored':
        rounds.add(() => rounds.commits.restart(message.index));
        break;
      case 'revoked':
        rounds.context.changeRevoked(message.changes);
        break;
      case 'watch':
        rounds.add(() => watch(rounds.context, message.isOn));
        break;
      case 'peer':
        rounds.onPeerMessage(message.bytes);
        break;
      case 'undelivered':
        rounds.add(() => rounds.peers.onAnswer(message.id, message.to, null));
        break;
      case 'settings':
        follow(rounds, message.settings);
        break;
      case 'addresses':
        domains[message.group]!.setAddressRoles(message.roles);
        break;
      case 'options':
        rounds.context.reconfigure(message.options);
        break;
      case 'hurry':
        this.#ports.kernel.hurry();
        feed.promptUntilMs = this.#ports.clock.nowMs() + hurryMs;
        rounds.sweep();
        break;
      case 'receipt':
        if (feed.onReceipt()) rounds.onOverrun(0);
        break;
      case 'stop':
        rounds.stop();
        break;
      default: {
        const done = (result: DataResult | Error): void =>
          feed.post({ kind: 'done', id: message.id, result });
        const run = (): Promise<void> => serve(rounds, message).then(done, done);
        if (message.kind === 'start') void run();
        else rounds.add(run);
      }
    }
  }
}

async function serve(rounds: Rounds, request: DataRequest): Promise<DataResult> {
  if (request.kind === 'write') return await rounds.write(request.records, request.outageSeconds);
  if (request.kind === 'expect') return await rounds.expect(request.records);
  if (request.kind === 'lookup') return await rounds.lookUp(request.records, request.by);
  if (request.kind === 'open') await rounds.local.openDelayed(flowsOf(request.records));
  if (request.kind === 'start') {
    rounds.commits.restart(request.index);
    await rounds.start();
  }
  return null;
}

function watch(context: DataContext, isOn: boolean): void {
  const { records, feed } = context;
  feed.isWatched = isOn;
  if (!isOn) return;
  records.forEach((record) => {
    if (!record.isCovered && record.entry === 'present')
      feed.add(DataEvent.ahead, records.read(record));
  });
  feed.expedite();
}

/**
 * Whether the traffic has left this active node. It learns that from VRRP, or from another node's activation in the log, whichever comes
 * first.
 */
function hasTrafficLeft(was: GroupSettings, is: GroupSettings): boolean {
  return was.mode === 'active' && (is.mode !== 'active' || (was.isMaster && !is.isMaster));
}

function follow(rounds: Rounds, settings: DataSettings): void {
  const { context, peers } = rounds;
  const before = context.settings;
  context.setSettings(settings);
  rounds.add(() => {
    // The firewalls order connections by a shared logical clock (`GenerationClock`), whose time is in every message. So an empty message
    // and its answer synchronize that clock with each newly connected firewall. This node has to begin the exchange, because the others may
    // not have noticed that it has restarted.
    const connected = settings.peers.filter((id) => !before.peers.includes(id));
    peers.sendState(connected, [], () => {});
    // This firewall has become MASTER, and the active node may not know that yet. The alarm asks the active node to commit its waiting
    // changes at once, so that this kernel gets them.
    if (settings.groups.some((it, at) => it.isMaster && !before.groups[at]!.isMaster))
      rounds.peerRecords.alarm.set(context.nowMs);
    for (const [group, is] of settings.groups.entries())
      if (hasTrafficLeft(before.groups[group]!, is)) rounds.reports.handOver(group);
    context.records.forEach((record) => {
      const [was, is] = [before.groups[record.group]!, settings.groups[record.group]!];
      if (record.isCovered) return;
      if (was.mode !== is.mode || was.active !== is.active) record.dueMs = 0;
      // This firewall has become MASTER, and has a half-open entry that came from the former MASTER. The handshake may have completed there
      // without a report. Becoming active would extend the entry's timeout, but that needs a quorum. So the flow is written again now,
      // which gives it a long timeout.
      const isHalfOpen = record.entry === 'present' && record.phase === TcpState.synReceived;
      if (isHalfOpen && !record.isLocal && was.mode !== is.mode && is.mode === 'addOnly')
        context.records.unwritten.add(record);
    });
  });
  rounds.sweep();
}
