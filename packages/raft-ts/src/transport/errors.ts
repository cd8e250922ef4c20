import type { NodeId } from '../core/types.ts';
import { RaftError } from '../errors.ts';

/** Why a connection between two members is refused. */
export type RefusalReason =
  /** Not our protocol, or no version of it in common. */
  | 'protocol'
  | 'cluster-id'
  /** Only one of the two has data from after an offline recovery, which starts a new generation of the cluster. */
  | 'cluster-generation'
  /** The address leads to another member than the one that was meant. */
  | 'wrong-peer'
  /** The peer calls itself by our own id. */
  | 'own-id'
  /** Another process with the dialling node's id answers at that member's address. */
  | 'clone'
  /** The peer's data directory is another one than before: it was wiped or replaced. */
  | 'incarnation'
  /** The dialling node is not in the other one's configuration. */
  | 'not-member'
  /** No feature level in common, or the peer's note shows a release that is too old. */
  | 'feature-level'
  /** Options that must be equal on all members differ. */
  | 'options'
  /** The certificate is not trusted, or does not name the member. */
  | 'certificate';

export const refusalReasons: readonly RefusalReason[] = [
  'protocol',
  'cluster-id',
  'cluster-generation',
  'wrong-peer',
  'own-id',
  'clone',
  'incarnation',
  'not-member',
  'feature-level',
  'options',
  'certificate',
];

/** Thrown when a frame or a message breaks the protocol; the connection is closed. */
export class ProtocolError extends RaftError {
  constructor(what: string) {
    super('ERR_RAFT_PROTOCOL', `bad frame: ${what}`);
  }
}

/** Thrown when a frame has another version of the wire protocol than this release speaks. */
export class ProtocolVersionError extends ProtocolError {
  constructor(version: number, supported: number) {
    super(`protocol version ${version}, this release speaks version ${supported}`);
  }
}

/** Thrown when a connection between two members is refused. `onPeerRefused` gets it once for each cause. */
export class PeerRefusedError extends RaftError {
  /** Null if the peer has not identified itself yet. */
  readonly peer: NodeId | null;
  readonly reason: RefusalReason;
  /** Who refused: this member, or the peer. */
  readonly by: 'self' | 'peer';
  /** The message without the peer. */
  readonly detail: string;

  constructor(peer: NodeId | null, by: 'self' | 'peer', reason: RefusalReason, detail: string) {
    const who = by === 'self' ? `member ${peer ?? 'unknown'} is refused` : `refused by ${peer}`;
    super('ERR_RAFT_PEER_REFUSED', `${who}: ${detail}`, { peer, by, reason });
    this.peer = peer;
    this.by = by;
    this.detail = detail;
    this.reason = reason;
  }
}

/** Thrown when the file of known peers cannot be read, written or understood. */
export class PeersFileError extends RaftError {
  constructor(path: string, what: string, cause?: unknown) {
    super('ERR_RAFT_PEERS_FILE', `${what} (${path})`, { path }, cause);
  }
}

/** Thrown when the transport cannot listen. */
export class ListenError extends RaftError {
  constructor(address: string, cause: Error) {
    super('ERR_RAFT_LISTEN', `cannot listen on ${address}: ${cause.message}`, { address }, cause);
  }
}

/** Why a receiver refuses a snapshot, or aborts its transfer. */
export type SnapshotRefusalReason =
  /** Too many are being received; the sender tries again. */
  | 'busy'
  /** The receiver keeps no snapshots. */
  | 'unsupported'
  /** It does not want this one, or cannot begin to write it. */
  | 'refused'
  /** It could not write or verify the content. */
  | 'failed';

export const snapshotRefusalReasons: readonly SnapshotRefusalReason[] = [
  'busy',
  'unsupported',
  'refused',
  'failed',
];

/** Thrown when a snapshot does not reach a member; `reason` says why, `cause` what came before it. */
export class SnapshotNotSentError extends RaftError {
  readonly peer: NodeId;
  readonly reason: SnapshotRefusalReason | SnapshotSendFailure;

  constructor(
    peer: NodeId,
    reason: SnapshotRefusalReason | SnapshotSendFailure,
    detail: string,
    cause?: unknown,
  ) {
    const message = `the snapshot for ${peer} was not sent: ${detail}`;
    super('ERR_RAFT_SNAPSHOT_NOT_SENT', message, { peer, reason }, cause);
    this.peer = peer;
    this.reason = reason;
  }
}

/** Why a sender gives a snapshot up. */
export type SnapshotSendFailure =
  /** The member is not connected. */
  | 'unreachable'
  /** Another snapshot is on its way to it. */
  | 'underway'
  /** One of the two refuses to talk to the other. */
  | 'peer-refused'
  /** Nothing moved for `snapshotTimeoutMs`. */
  | 'timeout'
  /** The sender cannot read its snapshot. */
  | 'unreadable'
  /** Its configuration is longer than a frame: it has hundreds of members. */
  | 'oversize'
  /** The caller has aborted the transfer. */
  | 'aborted'
  /** The transport was stopped, or the member was removed or has moved. */
  | 'closed';
