/** Follows the VRRP state of keepalived and tells keepalived whether this node is ready. */
export { type KeepalivedTextKind, keepalivedTextRule } from './config-text.ts';
export { TrackFileError } from './errors.ts';
export { fastFailover } from './fast-failover.ts';
export {
  KeepalivedConfigError,
  type KeepalivedGroup,
  keepalivedConfig,
  livenessScript,
  type PlacedAddress,
  word as keepalivedWord,
} from './keepalived-config.ts';
export { KeepalivedProcess } from './keepalived-process.ts';
export type { VrrpName } from './options.ts';
export { TrackFile } from './track-file.ts';
export { VrrpFifo } from './vrrp-fifo.ts';
export { type AddressSource, VrrpFollower } from './vrrp-follower.ts';
export type { VrrpLine } from './vrrp-line.ts';
