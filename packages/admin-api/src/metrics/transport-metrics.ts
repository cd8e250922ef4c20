import { counter } from './described-metrics.ts';

/** What the connections to the other members count. */
export const TRANSPORT_METRICS = {
  sentFramesTotal: counter('raftwall_transport_sent_frames_total', 'Frames sent to members'),
  sentBytesTotal: counter('raftwall_transport_sent_bytes_total', 'Bytes sent to members'),
  receivedFramesTotal: counter(
    'raftwall_transport_received_frames_total',
    'Frames received from members',
  ),
  receivedBytesTotal: counter(
    'raftwall_transport_received_bytes_total',
    'Bytes received from members',
  ),
  droppedUnreachableTotal: counter(
    'raftwall_transport_dropped_unreachable_total',
    'Messages not sent because the member was not connected',
  ),
  droppedFullTotal: counter(
    'raftwall_transport_dropped_full_total',
    'Messages dropped because the send queue was full',
  ),
  droppedOversizeTotal: counter(
    'raftwall_transport_dropped_oversize_total',
    'Messages dropped because they exceeded the frame size',
  ),
  badFramesTotal: counter(
    'raftwall_transport_bad_frames_total',
    'Connections closed because of a protocol error',
  ),
  refusalsTotal: counter('raftwall_transport_refusals_total', 'Handshakes refused by either side'),
  connectionsTotal: counter(
    'raftwall_transport_connections_total',
    'Handshakes with members that succeeded',
  ),
  snapshotsSentTotal: counter(
    'raftwall_transport_snapshots_sent_total',
    'Snapshots delivered, or not needed by the receiver',
  ),
  snapshotsNotSentTotal: counter(
    'raftwall_transport_snapshots_not_sent_total',
    'Snapshot transfers aborted by this sender',
  ),
  snapshotSentBytesTotal: counter(
    'raftwall_transport_snapshot_sent_bytes_total',
    'Snapshot bytes sent, including retransmissions',
  ),
  snapshotsReceivedTotal: counter(
    'raftwall_transport_snapshots_received_total',
    'Snapshots received completely',
  ),
  snapshotsRefusedTotal: counter(
    'raftwall_transport_snapshots_refused_total',
    'Snapshot offers and transfers refused by this receiver',
  ),
  snapshotReceivedBytesTotal: counter(
    'raftwall_transport_snapshot_received_bytes_total',
    'Snapshot bytes received',
  ),
} as const;
