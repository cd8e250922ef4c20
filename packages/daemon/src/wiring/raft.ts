import { limitTcpSegments } from '@raftwall/netlink';
import {
  handshakeLevels,
  type LocalDisk,
  type Outcome,
  RaftConsensus,
  type ReplicatedStateMachine,
  refusalOfReport,
} from '@raftwall/replicator';
import { RaftNode, type SegmentLogStore, TcpTransport } from 'raft-ts';
import { zoneOfPeer } from '../config/listen-address.ts';
import { checkOwner } from '../config/named-files.ts';
import type { Host } from '../host/host.ts';
import {
  backupAddresses,
  raftOptions,
  snapshotOptions,
  transportOptions,
} from '../part-options.ts';
import { SETUP_PROTOCOL } from '../setup/exchange.ts';
import { discardDamagedPeers, RepairingSnapshotStore } from '../storage/storage-repair.ts';
import type { OperatorParts } from './operator.ts';
import type { Member, Wiring } from './wiring.ts';

/** The packets of member connections have at most 1,280 bytes, so they pass a switch or tunnel whose MTU is below that of the interfaces. */
const segmentBytesMax = 1_220;

interface RaftParts {
  readonly member: Member;
  readonly store: SegmentLogStore;
  readonly stateMachine: ReplicatedStateMachine;
  readonly tcp: TcpTransport;
}

export async function openTransport(
  wiring: Wiring,
  { member, store }: Pick<RaftParts, 'member' | 'store'>,
  host: Host | null,
  operator: OperatorParts,
): Promise<TcpTransport> {
  await discardDamagedPeers(transportOptions(wiring.config()), wiring.logger);
  const { tls } = wiring.config().peers;
  if (tls !== null) {
    await wiring.certificates.add('the members', [tls.ca, tls.cert, tls.key], async () => {
      await operator.enrollment?.checkCa();
      await checkOwner(tls.cert, wiring.config().node.id);
      tcp.reloadTls();
    });
  }
  const refused = operator.refusedPeers;
  const options = { ...transportOptions(wiring.config()), featureLevels: handshakeLevels };
  const tcp = new TcpTransport(options, {
    incarnation: () => store.incarnation,
    zoneOf: (peer) => zoneOfPeer(wiring.config(), peer),
    metrics: wiring.metrics.transport,
    bind: wiring.bind,
    onListening: (server) => limitTcpSegments(server, segmentBytesMax),
    sideChannel: host?.thread.sideChannel,
    sideProtocol: tls?.caKey
      ? {
          name: SETUP_PROTOCOL,
          onConnection: (socket) => void (operator.enrollment?.serve(socket) ?? socket.destroy()),
        }
      : undefined,
    note: () => operator.admin?.board.note(),
    onNote: (peer, note) => operator.admin?.board.onNote(peer, note),
    refusalOfNote: (peer, note) =>
      refusalOfReport(peer, note, member.dependencies.state.featureLevel),
    onPeerRefused: (refusal) => refused.onRefused(refusal),
    onStrangerRefused: (peer, host) => refused.onStrangerRefused(peer, host),
    onError: (err) =>
      wiring.logger.error({ err }, 'The connections to the other members have an error'),
  });
  tcp.setBackupAddresses(backupAddresses(wiring.config()));
  return tcp;
}

export async function openRaft(
  wiring: Wiring,
  { member, store, stateMachine, tcp }: RaftParts,
  { stamp }: LocalDisk,
  operator: OperatorParts,
): Promise<{ raft: RaftNode<Outcome>; consensus: RaftConsensus }> {
  const { fileSystem } = wiring.seams;
  const { metrics } = wiring;
  const transport = wiring.seams.transport(tcp);
  const snapshots = new RepairingSnapshotStore(snapshotOptions(wiring.config()), {
    fileSystem,
    metrics: metrics.snapshots,
    logger: wiring.logger,
    isDispensable: () => stateMachine.appliedIndex >= store.firstIndex - 1,
  });
  const parts = { store, snapshots, transport, stateMachine, metrics: metrics.raft };
  // Only its report shows that a learner's release is too old. As a voter that is refused, it could break the quorum.
  const hasReported = (id: string): boolean => Boolean(operator.admin?.board.lastReportOf(id));
  const options = raftOptions(wiring.config());
  const autoPromote = options.autoPromote ? hasReported : false;
  const raft = await RaftNode.open<Outcome>(
    { ...options, autoPromote },
    {
      ...parts,
      committed: stamp?.applied ?? null,
    },
  );
  wiring.stops.push(() => raft.close());
  const onStopped = (error: Error): void => {
    member.fail(`this member has stopped: ${error.message}`);
    wiring.onFailure(error);
  };
  // Entries of Raft's own count too: a leader may name one of them as the commit index (rule V1).
  raft.on('applied', (index) => member.onApplied(index));
  member.onApplied(raft.status().appliedIndex);
  raft.on('snapshotInstalled', ({ lastIndex: index }) =>
    wiring.logger.info({ index }, 'The table was replaced by a snapshot'),
  );
  raft.on('snapshotFailed', (err) => wiring.logger.warn({ err }, 'Could not take a snapshot'));
  raft.on('storageFailed', onStopped);
  raft.on('failed', onStopped);
  // The snapshot keeps the members in case the checkpoint is lost too. `snapshotFailed` logs a failure.
  if (snapshots.wasDiscarded) raft.snapshot().catch(() => undefined);
  const clusterId = wiring.config().cluster.name;
  return { raft, consensus: new RaftConsensus(raft, { clusterId, snapshots }) };
}
