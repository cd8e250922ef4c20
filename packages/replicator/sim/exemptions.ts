/** The cases in which a broken invariant does not fail a run. Each is a limit of raftwall, so runs count them. */
export const exemptions = {
  'lost: new': 'It opened just before a fault, or on a firewall that could not hand it over.',
  'lost: mode': 'Its replication mode is `none`, or `delayed` and it was too young.',
  'lost: table emptied': 'Two faults left no reachable node whose kernel had it.',
  'lost: masquerade': 'The kernel deleted it with the VIP, and no daemon could restore it.',
  'lost: NAT port': 'A firewall that lacked it gave its NAT port to another connection.',
  'lost: generation':
    'It reused a tuple during a fault, and no daemon held its reply, or its own exited before the commit.',
  'lost: keepalive': 'Its last UDP keepalive may have been lost with a firewall.',
  'delayed: fault': 'A packet was dropped or misdelivered during a fault in a routed site.',
  'moved: two faults': "The MASTER's daemon had exited, or had yet to raise its rank.",
  'moved: split brain': 'The older MASTER was fenced. It hands its flows over afterwards.',
  'moved: both lack flows':
    'Two faults caused a split brain, and the target has the flows of the other MASTER.',
  'moved: masquerade':
    'The target restores its deleted flows, or has lost its daemon and its link.',
  'returned: two faults': 'Two faults overlapped earlier in the run.',
  'returned: split brain': 'Two firewalls had the VIP when it closed.',
  'returned: missed close': 'A kernel that missed the close handed it over or became active.',
  'returned: snapshot': 'A snapshot hid the close, or the node that was active meanwhile.',
  'returned: restart':
    'It closed before the daemon started on a firewall that was not active throughout.',
} as const;

export type Exemption = keyof typeof exemptions;

/** The first one that is true applies. */
export type Exemptions = Readonly<Partial<Record<Exemption, boolean>>>;
