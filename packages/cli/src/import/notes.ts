/** What raftwall does instead of a statement of conntrackd that has no equivalent, by its keyword. */
export const withoutEquivalent: Readonly<Record<string, string>> = {
  PollSecs:
    'makes conntrackd poll the kernel and ignore its events; raftwall always uses events, and resyncs in the background',
  CommitTimeout:
    'standbys already have every flow in their kernels, with an extended timeout that is reset after a takeover',
  PurgeTimeout:
    'no purge is needed: a firewall that becomes standby resyncs its kernel from the replicated table',
  RefreshTime:
    'only changes are sent; a member that was down catches up from the log or a snapshot',
  CacheTimeout: 'a flow is deleted from the table when the active firewall deletes it',
  ResendQueueSize: 'the replicated log is the queue; see node.raftLog for its size',
  ResendBufferSize: 'the replicated log is the queue; see node.raftLog for its size',
  ACKWindowSize: 'Raft has its own acknowledgements',
  DisableExternalCache:
    'raftwall always writes flows into the kernels of the standbys, as conntrackd does with this option on',
  DisableInternalCache: 'the replicated table cannot be turned off',
  StartupResync: 'a member always resyncs at startup before it is ready',
  Multicast: 'members connect over TCP (peers), so no multicast group is needed',
  UDP: 'each member connects to all others over TCP (peers)',
  TCP: 'members connect over TCP (peers), on their own port',
  Interface: 'members are reached by address; the routing table decides on the interface',
  SndSocketBuffer: 'the kernel sizes TCP buffers automatically',
  RcvSocketBuffer: 'the kernel sizes TCP buffers automatically',
  Checksum: 'every message has a checksum, and peers.tls also authenticates it',
  ErrorQueueLength: 'there is no equivalent: members reconnect, and Raft resends the log',
  Group: 'is a multicast port',
  Port: 'the peer port is set in cluster.members',
  Systemd: 'raftwalld always notifies systemd and supports its watchdog',
  Nice: 'set Nice= in the systemd unit',
  Scheduler: 'set CPUSchedulingPolicy= in the systemd unit',
  HashSize: 'the table resizes automatically',
  HashLimit:
    'limited a cache; the table is limited by the capacity of the kernels (nf_conntrack_max, kernel.maxEntries)',
  LogFile: 'raftwalld logs to stderr, which systemd keeps (journalctl -u raftwalld)',
  Syslog: 'raftwalld logs to stderr; journald can forward the log to syslog',
  LockFile: 'not needed: raftwalld locks its data directory',
  UNIX: 'raftwall has its own socket and protocol; see api.socket',
  NetlinkOverrunResync: 'an overrun always starts a resync',
  NetlinkEventsReliable:
    'is not used: it would delay packets under load; a resync recovers lost events',
  EventIterationLimit: 'raftwalld always works in short time slices',
  Stats:
    'raftwall does not log closed flows; use `conntrack -E -e DESTROY`, or ulogd2, on the active firewall',
  Helper:
    'raftwall has no user-space helpers: keep a conntrackd with only this section for them. Their expectations are replicated',
};

const ftfw = 'a change is committed once a majority of the members has logged it';
const alarm = 'there is no periodic resend: the log is always reliable';

/** What the modes of conntrackd were, and what there is instead. `nack` and `persistent` are old names. */
export const modeNotes: Readonly<Record<string, string>> = {
  ftfw,
  nack: ftfw,
  notrack: 'there is no mode without acknowledgement: the log is always reliable',
  alarm,
  persistent: alarm,
};
