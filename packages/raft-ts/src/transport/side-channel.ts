import type net from 'node:net';
import type { NodeId } from '../core/types.ts';
import type { Address } from './address.ts';
import type { Pem } from './credentials.ts';

/** A member that this one has dialled, after each has accepted the other's hello. */
export interface ConnectedPeer {
  readonly id: NodeId;
  readonly address: Address;
  /** Identity of its data directory. */
  readonly incarnation: string;
}

/** This member's identity and credentials, and its connected peers. */
export interface SideChannelState {
  readonly id: NodeId;
  readonly incarnation: string;
  /** Null without TLS. */
  readonly pem: Pem | null;
  readonly peers: readonly ConnectedPeer[];
}

/** The application's own connections between members. They share the member port, and are handed over before TLS. */
export interface SideChannel {
  /** A client sends this one byte, and waits for an answer. Not 0 or 22, with which Raft's connections begin. */
  readonly marker: number;
  /** The socket is paused after the marker, and not authenticated. The handler owns it. */
  readonly onConnection: (socket: net.Socket) => void;
  /** A peer has connected, was lost or was removed, or the TLS files were read again. */
  readonly onChange: (state: SideChannelState) => void;
}
