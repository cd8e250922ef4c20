export type { Address } from './address.ts';
export { isCertificateOf } from './certificate.ts';
export { type ConnectionFailure, noteBytesMax, type PeerContact } from './contacts.ts';
export type { Pem, SideProtocol } from './credentials.ts';
export {
  ListenError,
  PeerRefusedError,
  PeersFileError,
  ProtocolError,
  type RefusalReason,
  SnapshotNotSentError,
  type SnapshotRefusalReason,
  type SnapshotSendFailure,
} from './errors.ts';
export type { TransportMetrics } from './metrics.ts';
export type { FeatureLevels, TcpTransportOptions, TlsFiles, TransportLimits } from './options.ts';
export { isPeersFileDamaged } from './peers-file.ts';
export type { LinkStatus } from './routes.ts';
export type { ConnectedPeer, SideChannel, SideChannelState } from './side-channel.ts';
export { TcpTransport, type TcpTransportDependencies } from './tcp-transport.ts';
