export {
  Checkpoint,
  type CheckpointDependencies,
  type CheckpointRound,
  discardCheckpoint,
  type LoadedCheckpoint,
  repairCheckpoint,
} from './checkpoint/checkpoint.ts';
export type { CheckpointPosition } from './checkpoint/checkpoint-position.ts';
export { packFlowTable, unpackFlowTable } from './checkpoint/flow-snapshot.ts';
export { OperationCells } from './codec/operation-cells.ts';
export { OPERATION_FORMAT_VERSION_EXPECTATIONS, OperationKind } from './codec/operation-codec.ts';
export { OperationReader } from './codec/operation-reader.ts';
export { OperationWriter } from './codec/operation-writer.ts';
export { DigestHash } from './digest/digest-hash.ts';
export { DIGEST_RANGES, type DigestSummary, FlowDigest } from './digest/flow-digest.ts';
export {
  CheckpointDamagedError,
  CheckpointOpenError,
  CheckpointStateError,
  CheckpointVersionError,
  CheckpointWriteError,
  FlowCodecError,
  FlowCodecVersionError,
  FlowSnapshotDamagedError,
  FlowSnapshotVersionError,
  FlowTableError,
  FlowTableOptionError,
  FlowValueError,
  OperationLimitError,
} from './errors.ts';
export type { CheckpointMetrics } from './metrics.ts';
export type {
  CheckpointOptions,
  FlowTableOptions,
  OperationWriterOptions,
} from './options.ts';
export { type ExpectationFields, ExpectationRecord } from './record/expectation-record.ts';
export {
  FlowAttribute,
  type FlowFields,
  type FlowKeyFields,
  type SequenceAdjust,
} from './record/flow-fields.ts';
export { FLOW_KEY_BYTES_MAX, readFlowKey, writeFlowKey } from './record/flow-key.ts';
export { FlowKeyProbe, PROBE_WORDS_MAX } from './record/flow-key-probe.ts';
export { FlowRecord } from './record/flow-record.ts';
export { WordHash } from './record/word-hash.ts';
export {
  type ExpectationObserver,
  ExpectationTable,
  expectationKey,
} from './table/expectation-table.ts';
export {
  type ApplyCounts,
  type FlowChange,
  type FlowObserver,
  FlowTable,
  type FlowTableDependencies,
  type FlowTableUsage,
} from './table/flow-table.ts';
