// The reader of keepalived.conf. It loads no native code.

export { bonusOf, checksInForce, offsetOf } from './checks.ts';
export {
  type KeepalivedConf,
  type KeepalivedSource,
  readKeepalivedConf,
  readKeepalivedSource,
  type SyncGroup,
  scriptsReading,
} from './conf.ts';
export { type ConfDigests, digestsOf } from './digests.ts';
export { wildcardExpression } from './glob.ts';
export { asWritten, OWNER_PRIORITY, type VrrpInstance } from './instance.ts';
export { isOutdatedScript, livenessScriptOf, opensTrackFile } from './liveness.ts';
export {
  blockFileOf,
  globalFileOf,
  isOwnFile,
  OFFSET_NAME,
  offsetFileOf,
  ownDirectoryOf,
} from './own-files.ts';
export { isRaftwallCheck, type PriorityRule, priorityRuleOf } from './priority-rule.ts';
export { redactedLines, redactedText } from './redacted.ts';
export { KeepalivedConfError, placeText, visible } from './remarks.ts';
export {
  backupOf,
  delayMarks,
  disabledMark,
  firstBackupsOf,
  withoutMarks,
} from './setup-traces.ts';
export { all, descendants, type Statement } from './statements.ts';
export type { Check, Tracker, TrackFile, VrrpScript, Weighted } from './tracking.ts';
export type { VirtualAddress } from './values.ts';
export { scriptWordsOf } from './words.ts';
