/** The configuration alone, for programs that read it without running a daemon: nothing native is loaded. */
export { PROTOCOL_NUMBERS } from '@raftwall/netlink/constants';
export { CAPTURE_FILTER_DEFAULTS, TCP_STATE_NAMES } from './capture-options.ts';
export { certificateFiles, TERM_REMEDY, termTroubles } from './certificate-terms.ts';
export { TIMING_PROFILES, VIRTUAL_ADDRESSES_MAX } from './cluster-options.ts';
export { FILE_BYTES_MAX, type LoadedConfig, parseConfig, readConfigFile } from './config-file.ts';
export { ConfigError, type Fault, formatFault } from './fault.ts';
export {
  canonicalIp,
  canonicalPrefix,
  isGroupAddress,
  isLinkLocal,
  isWildcard,
  overlap,
  parsePrefix,
} from './ip.ts';
export * from './options.ts';
export { withSettingsCopy } from './settings-copy.ts';
export { decodeText, readTextFile } from './text-file.ts';
export { ADVERT_INTERVAL_MS_DEFAULT } from './vrrp-options.ts';
export { ignoringPrefix, timingMisfit } from './warnings.ts';
export { withPlainSpaces } from './yaml-document.ts';
