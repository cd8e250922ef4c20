import { counter, gauge, histogram, LATENCY_SECONDS } from './described-metrics.ts';

const LATE_SECONDS = [0.001, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 5];

/** What a Raft member measures, under the names that it counts by. */
export const RAFT_METRICS = {
  proposalsTotal: counter('raftwall_raft_proposals_total', 'Proposals made on this member'),
  proposalsRefusedTotal: counter(
    'raftwall_raft_proposals_refused_total',
    'Proposals rejected before they reached the log',
  ),
  requestsExpiredTotal: counter(
    'raftwall_raft_requests_expired_total',
    'Proposals and reads that timed out',
  ),
  forwardedTotal: counter(
    'raftwall_raft_forwarded_total',
    'Proposals and reads forwarded to the leader',
  ),
  proposalSeconds: histogram(
    'raftwall_raft_proposal_seconds',
    'Time from a proposal on this member until it is applied here',
    LATENCY_SECONDS,
  ),
  readsTotal: counter('raftwall_raft_reads_total', 'Linearizable reads requested on this member'),
  leaseReadsTotal: counter(
    'raftwall_raft_lease_reads_total',
    'Linearizable reads served from a lease',
  ),
  readSeconds: histogram(
    'raftwall_raft_read_seconds',
    'Time to obtain a read index',
    LATENCY_SECONDS,
  ),
  proposalsWaiting: gauge('raftwall_raft_waiting_proposals', 'Pending proposals of this member'),
  readsWaiting: gauge('raftwall_raft_waiting_reads', 'Pending reads of this member'),
  uncommittedBytes: gauge(
    'raftwall_raft_uncommitted_bytes',
    'Bytes that the leader has proposed and not yet committed',
  ),
  unsyncedEntries: gauge('raftwall_raft_unsynced_entries', 'Log entries that are not yet durable'),
  unappliedEntries: gauge(
    'raftwall_raft_unapplied_entries',
    'Committed entries that are not applied to the table yet',
  ),
  leaderChangesTotal: counter(
    'raftwall_raft_leader_changes_total',
    'Leader changes seen by this member',
  ),
  electionsTotal: counter(
    'raftwall_raft_elections_total',
    'Elections started by this member, including pre-votes',
  ),
  electionsWonTotal: counter('raftwall_raft_elections_won_total', 'Elections won by this member'),
  quorumLossesTotal: counter(
    'raftwall_raft_quorum_losses_total',
    'Times this member stepped down after losing its quorum',
  ),
  transfersTotal: counter(
    'raftwall_raft_transfers_total',
    'Leadership transfers requested on this member',
  ),
  transferFailuresTotal: counter(
    'raftwall_raft_transfer_failures_total',
    'Leadership transfers requested on this member that failed',
  ),
  membershipChangesTotal: counter(
    'raftwall_raft_membership_changes_total',
    'Membership changes started by this member as leader',
  ),
  learnersPromotedTotal: counter(
    'raftwall_raft_learners_promoted_total',
    'Learners promoted to voter automatically',
  ),
  electionsForgoneTotal: counter(
    'raftwall_raft_elections_forgone_total',
    "Elections postponed because this member's timer fired late",
  ),
  appendBatchesTotal: counter('raftwall_raft_append_batches_total', 'Batches appended to the log'),
  appendedEntriesTotal: counter(
    'raftwall_raft_appended_entries_total',
    'Entries appended to the log',
  ),
  appliedEntriesTotal: counter(
    'raftwall_raft_applied_entries_total',
    'Entries applied to the state machine',
  ),
  snapshotsCreatedTotal: counter('raftwall_raft_snapshots_created_total', 'Snapshots taken'),
  snapshotsSentTotal: counter(
    'raftwall_raft_snapshots_sent_total',
    'Snapshots that this member sent to others',
  ),
  snapshotsInstalledTotal: counter(
    'raftwall_raft_snapshots_installed_total',
    'Times that the table was replaced by a snapshot',
  ),
  snapshotFailuresTotal: counter(
    'raftwall_raft_snapshot_failures_total',
    'Failed snapshots and snapshot transfers; both are retried',
  ),
  snapshotCreateSeconds: histogram(
    'raftwall_raft_snapshot_create_seconds',
    'Time to take a snapshot and make it durable',
    [0.01, 0.05, 0.1, 0.5, 1, 2.5, 5, 10, 30, 60],
  ),
  appendSeconds: histogram(
    'raftwall_raft_append_seconds',
    'Time from submitting a batch to the log until it is durable',
    LATENCY_SECONDS,
  ),
  applySliceSeconds: histogram(
    'raftwall_raft_apply_slice_seconds',
    'Time spent applying entries in one event loop iteration',
    LATE_SECONDS,
  ),
  loopDelaySeconds: histogram(
    'raftwall_raft_loop_delay_seconds',
    'Delay of the Raft tick timer in the event loop',
    LATE_SECONDS,
  ),
} as const;
