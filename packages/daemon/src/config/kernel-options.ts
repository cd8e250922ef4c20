import { defaulted, optional } from './field.ts';
import { flag, integer, oneOf } from './scalar-fields.ts';

export interface KernelOptions {
  /** Whether committed flows are brought into this kernel. */
  readonly apply: boolean;
  /** Lowers the limit of rule K15 below nf_conntrack_max; null means nf_conntrack_max alone counts. */
  readonly maxEntries: number | null;
  /** Receive buffer for events, in bytes; an event takes about 1280. */
  readonly eventBufferBytes: number;
  /** Whether TCP flows are left to the kernel's window check (`strict`) or excused from it. */
  readonly tcpWindowTracking: 'liberal' | 'strict';
  /** The longest outage of all firewalls after which flows are restored from disk. */
  readonly restoreWithinSeconds: number;
}

/** Keys of `kernel`. */
export const kernelFields = {
  apply: defaulted(
    'Write replicated flows into this kernel. `false` is a trial: the node captures and verifies, but writes no entry and is never ready.',
    flag,
    true,
  ),
  maxEntries: optional(
    'A limit on the size of the conntrack table, for the replicated flows that raftwalld writes to it. If nf_conntrack_max is smaller, that is the limit.',
    integer(1, 0x7fff_ffff, 'entries'),
  ),
  eventBufferBytes: defaulted(
    'Receive buffer for kernel events. An event takes about 1280 bytes. If the buffer overflows, raftwalld reads the whole conntrack table to find the changes that it missed.',
    integer(65_536, 0x4000_0000, 'bytes'),
    64 * 1024 * 1024,
  ),
  tcpWindowTracking: defaulted(
    "TCP window checking: `liberal` sets nf_conntrack_tcp_be_liberal, `strict` leaves the kernel's check on.",
    oneOf(['liberal', 'strict']),
    'liberal',
  ),
  restoreWithinSeconds: defaulted(
    'After all firewalls were down, a booting firewall restores the flows from its disk, unless the outage was longer than this. 0 turns the restore off.',
    integer(0, 2_592_000, 'seconds'),
    900,
  ),
};
