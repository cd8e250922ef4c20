/** What happens outside the promise (`promise.ts`). It does not fail a run, but is counted. */
export const exemptions = {
  'lost: mode none': 'Its replication mode is `none`.',
  'lost: mode delayed': 'Its replication mode is `delayed`, and it was too young.',
  'lost: masquerade': 'It was new, and the kernel deleted it with the VIP.',
  'lost: keepalive': 'Its last UDP keepalive passed a firewall that could not report it.',
  'lost: no port ranges': 'Two firewalls that share their NAT ports gave out the same one.',
  'lost: no event': 'It was new, and its firewall lost power before any daemon received its event.',
  'lost: kernel gone, two faults': 'It was new, and its firewall lost power beside another fault.',
  'lost: kernel gone': 'It was new, and its firewall lost power before the daemon had sent it.',
  'lost: timed out': 'It was new, and expired before its firewall could report it.',
  'lost: reused tuple': 'It reused a tuple during a fault.',
  'lost: NAT port': 'It opened during a fault, with a NAT port that another flow had.',
  'lost: two faults': 'Two faults overlapped.',
  'lost: late daemon': 'It was new, and its daemon was down for so long that it needed a snapshot.',
  'delayed: fault': 'A packet was dropped or misdelivered during a fault in a routed site.',
  'delayed: two links':
    'Two steering firewalls lost a link at once, and the third suspected its own.',
  'moved: two faults': 'Two faults overlapped, and the MASTER could not defend its rank.',
  'moved: split brain': 'The older MASTER was fenced. It hands its flows over afterwards.',
  'moved: both lack flows':
    'Two faults caused a split brain, and the target has the flows of the other MASTER.',
  'moved: masquerade':
    'The target restores its deleted flows, or has lost its daemon and its link.',
  'returned: two faults': 'Two faults overlapped earlier in the run.',
  'returned: split brain': 'Two firewalls had the VIP when it closed.',
  'returned: missed close': 'A kernel that missed the close handed it over or became active.',
  'returned: unlogged': 'It opened before this MASTER took over, and ended before the log had it.',
  'returned: unseen delete':
    'A UDP flow was deleted while the daemon was down, which looks like an expiry, and another fault overlapped.',
  'returned: snapshot': 'A snapshot hid the close, or the node that was active meanwhile.',
  'returned: restart':
    'It closed before the daemon started on a firewall that was not active throughout.',
} as const;

export type Exemption = keyof typeof exemptions;

/** The first one that is true applies. */
export type Exemptions = Readonly<Partial<Record<Exemption, boolean>>>;
