/** The configuration alone, for programs that read it without running a daemon: nothing native is loaded. */
export { TCP_STATE_NAMES } from './capture-options.ts';
export { TIMING_PROFILES, VIRTUAL_ADDRESSES_MAX } from './cluster-options.ts';
export { FILE_BYTES_MAX, type LoadedConfig, parseConfig, readConfigFile } from './config-file.ts';
export { withMasterVips } from './declared-vips.ts';
export { ConfigError, formatFault } from './fault.ts';
export {
  canonicalIp,
  canonicalPrefix,
  isGroupAddress,
  isLinkLocal,
  isWildcard,
  overlap,
  parsePrefix,
} from './ip.ts';
export { hasRaftLog, idsOfThisMachine, writtenValue } from './machine-defaults.ts';
export * from './options.ts';
export { changedKeys, planReload } from './reload-plan.ts';
export {
  type BootFiles,
  bootFilesOf,
  includesCopy,
  includesFile,
  nftablesConfs,
  revisionHeader,
} from './rules-options.ts';
export { withSettingsCopy } from './settings-copy.ts';
export { reportedConfig } from './settings-file.ts';
export { decodeText, readTextFile } from './text-file.ts';
export { timingMisfit } from './warnings.ts';
export { writtenConfig } from './written-config.ts';
export { withPlainSpaces } from './yaml-document.ts';
