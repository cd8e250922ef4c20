/** What `raftwall up`, `init`, `join`, `nat-rules` and `doctor` share with the daemon. Nothing native is loaded. */
export {
  fastFailover,
  KeepalivedProcess,
  keepalivedWord,
  livenessScript,
} from '@raftwall/keepalived';
export { certificatesIn } from '../config/certificate-terms.ts';
export { overlap } from '../config/ip.ts';
export { type Endpoint, endpointOf, parseEndpoint } from '../config/net-fields.ts';
export {
  abortMarkerName,
  memberStateNames,
  originalsName,
  stateNames,
  tokenRecordsName,
} from '../config/state-names.ts';
export { toolEnvironment } from '../runtime/tool-output.ts';
export {
  certifiedAddresses,
  issueCa,
  issueNode,
  newKey,
  type PkiFiles,
  pinOf,
} from './certificates.ts';
export {
  type ClusterSettings,
  type FirewallRank,
  type PriorityBand,
  readSettings,
  type SharedSections,
  settingsFile,
  sharedSections,
} from './cluster-settings.ts';
export {
  ask,
  type ClusterSecrets,
  type Contact,
  NOT_A_MEMBER,
  type Offer,
  RetiredSecretError,
  SetupRefusal,
  WrongSecretError,
} from './exchange.ts';
export {
  askListedNodes,
  blankNodeOf,
  contactBySecret,
  type FormationStep,
  formationStepOf,
  listedAddress,
  placeOf,
} from './formation.ts';
export { JOIN_CHECK_FAILED } from './join-checks.ts';
export { hashOf, idOf, parseJoinToken } from './join-token.ts';
export { findUnloadedEdit } from './keepalived-load.ts';
export { localKeysFile, localKeysOf, localKeysText } from './local-keys.ts';
export { openssl } from './openssl.ts';
export { type FileRights, replaceFile } from './replace-file.ts';
export { deriveKey, newSecretMarker, readSecretKey, secretKeyFile } from './secret.ts';
export * from './source-nat.ts';
