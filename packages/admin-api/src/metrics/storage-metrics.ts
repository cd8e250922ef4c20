import {
  counter,
  DURATION_SECONDS,
  gauge,
  histogram,
  LATENCY_SECONDS,
} from './described-metrics.ts';

/** What the log's files measure. */
export const LOG_METRICS = {
  appendSeconds: histogram(
    'raftwall_log_append_seconds',
    'Time to append a batch to the log and make it durable',
    LATENCY_SECONDS,
  ),
  writtenBytes: counter(
    'raftwall_log_written_bytes_total',
    'Bytes of records and footers written to the log',
  ),
  segments: gauge('raftwall_log_segments', 'Segment files of the log'),
  segmentsUnprepared: counter(
    'raftwall_log_unprepared_segments_total',
    'Segments that were not preallocated in time',
  ),
  diskReads: counter('raftwall_log_disk_reads_total', 'Log reads that missed the cache'),
} as const;

/** What the store of snapshots measures. */
export const SNAPSHOT_METRICS = {
  createSeconds: histogram(
    'raftwall_snapshot_write_seconds',
    'Time to write a local snapshot',
    DURATION_SECONDS,
  ),
  resumedBytesTotal: counter(
    'raftwall_snapshot_resumed_bytes_total',
    'Snapshot bytes reused from an interrupted transfer',
  ),
  currentIndex: gauge(
    'raftwall_snapshot_current_index',
    'Last log index in the current snapshot; 0 when there is none',
  ),
  currentBytes: gauge('raftwall_snapshot_current_bytes', 'Size of the current snapshot'),
} as const;

/** What writing the table to disk measures. */
export const CHECKPOINT_METRICS = {
  flowsTotal: counter('raftwall_checkpoint_flows_total', 'Flows written to the checkpoint'),
  tombstonesTotal: counter(
    'raftwall_checkpoint_tombstones_total',
    'Deletes written to the checkpoint',
  ),
  batchesTotal: counter('raftwall_checkpoint_batches_total', 'Synced writes of the checkpoint'),
  roundSeconds: histogram(
    'raftwall_checkpoint_round_seconds',
    'Duration of a checkpoint round',
    DURATION_SECONDS,
  ),
  batchSeconds: histogram(
    'raftwall_checkpoint_batch_seconds',
    'Duration of one synced checkpoint write',
    LATENCY_SECONDS,
  ),
  loadSeconds: histogram(
    'raftwall_checkpoint_load_seconds',
    'Time to load the table from the checkpoint at startup',
    DURATION_SECONDS,
  ),
} as const;
