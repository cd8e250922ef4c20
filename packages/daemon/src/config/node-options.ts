import { defaulted, list, mapping, optional, required } from './field.ts';
import { type Endpoint, endpoint } from './net-fields.ts';
import { absolutePath, flag, identifier, integer, oneOf } from './scalar-fields.ts';

/** What concerns this node alone. */
export interface NodeOptions {
  readonly id: string;
  /** Absolute directory of log, vote and table. */
  readonly dataDir: string;
  /** Votes and keeps the log, never touches a kernel (rule V10). */
  readonly witness: boolean;
  /** Joins a running cluster as a learner; `cluster.members` then names members to ask. */
  readonly join: boolean;
  /**
   * Where peers reach this node. Unless set: its address in `cluster.members`, or, for a joining node that is not listed,
   * every address at the port of the first member.
   */
  readonly listen: Endpoint;
  readonly raftLog: RaftLogOptions;
  /** conntrackd's traffic on these ports is dropped while the daemon runs. */
  readonly blockConntrackdPorts?: readonly number[] | null;
}

/** The replicated log on this node's disk. */
interface RaftLogOptions {
  /** Size of one file; the log is cut in whole files. */
  readonly segmentBytes: number;
  /** Entries that stay when it is cut, so that a member that is a little behind needs no snapshot. */
  readonly trailingEntries: number;
}

/** PEM files of a certificate authority, a certificate and its key; absolute paths. */
export interface TlsFiles {
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
  /** With the CA's key the node renews its certificate and admits members. */
  readonly caKey?: string | null;
}

/** Links between members: mutual TLS, or plain TCP when the operator says so in words. */
export interface PeersOptions {
  readonly insecure: boolean;
  /** Null exactly when `insecure`. */
  readonly tls: TlsFiles | null;
  /** With it, `cluster.members` describes the whole cluster, and `raftwall up` sets the node up. */
  readonly secretFile?: string | null;
}

/** How detailed the log is. */
export type LogLevel = 'trace' | 'debug' | 'info' | 'warn' | 'error' | 'fatal';

export interface LogOptions {
  readonly level: LogLevel;
}

const raftLogFields = {
  segmentBytes: defaulted(
    'Size of one segment file of the Raft log. Compaction removes whole segments and keeps at least two.',
    integer(65_536, 2 ** 30, 'bytes'),
    64 * 1024 * 1024,
  ),
  trailingEntries: defaulted(
    'How many entries stay when old ones are removed from the Raft log. A member that lags by more needs a copy of the whole table.',
    integer(0, 10_000_000),
    1_024,
  ),
};

/** Keys of `node`. */
export const nodeFields = {
  id: optional(
    'Member id of this node. Default: the one in `cluster.members` whose address this machine has. `raftwall up` stores it. Without `up`, set it, because a link without a carrier has no address.',
    identifier,
  ),
  dataDir: defaulted(
    'Directory for the Raft log, the vote and the table. No other program may write to it.',
    // The files below it must fit into PATH_MAX too.
    absolutePath(3900),
    '/var/lib/raftwall',
  ),
  witness: defaulted(
    'Makes this node a witness: it votes and stores the Raft log, but carries no traffic and does not use conntrack.',
    flag,
    false,
  ),
  join: defaulted(
    'Makes this node join a running cluster. It starts as a learner, which is a member without a vote.',
    flag,
    false,
  ),
  listen: optional(
    "Listen address for peers. Default: this node's address in `cluster.members`. A joining node that is not listed there listens on all addresses, at the first member's port. An address without a port uses that default port.",
    endpoint(null),
  ),
  blockConntrackdPorts: optional(
    "Ports of conntrackd's sync link. While raftwalld runs, it drops TCP and UDP packets to these ports, because sessions break if conntrackd replicates too. It needs `nft`. Ignored with `kernel.apply: false`.",
    list(integer(1, 65_535), { min: 0, max: 64 }),
  ),
  raftLog: defaulted('Storage of the Raft log.', mapping(raftLogFields), {}),
};

const tlsFields = {
  ca: required(
    'CA certificates (PEM). Peers must present a certificate from this CA.',
    absolutePath(),
  ),
  cert: required('Certificate (PEM) of this node.', absolutePath()),
  key: required('Private key (PEM) of the certificate.', absolutePath()),
  caKey: optional(
    'Private key (PEM) of the CA. With this key, the node renews `cert` and `ca` by itself, and can create join tokens. While it is the leader, it also makes new members voters once they have caught up.',
    absolutePath(),
  ),
};

/** Keys of `peers`. */
export const peersFields = {
  insecure: defaulted(
    'Use plain TCP between members, without encryption or authentication. Cannot be combined with `tls`.',
    flag,
    false,
  ),
  tls: optional('Mutual TLS between members.', mapping(tlsFields)),
  secretFile: optional(
    "The cluster's secret for [`raftwall up`](../operations/as-code.md). With this key, `peers.tls` defaults to the files in `node.dataDir`. So do `api.tls` and `api.tokensFile`, unless `api.listen` is on loopback.",
    absolutePath(),
  ),
};

/** Keys of `log`. */
export const logFields = {
  level: defaulted(
    'Log level.',
    oneOf(['trace', 'debug', 'info', 'warn', 'error', 'fatal']),
    'info',
  ),
};
