import { defaulted, list, mapping, optional, type Reader, required } from './field.ts';
import { ipPrefix } from './net-fields.ts';
import { absolutePath, flag, identifier, integer, oneOf, vrrpName } from './scalar-fields.ts';
import { bareAddresses, virtualAddress } from './virtual-address.ts';

/** Who decides where the virtual address is (design, section 7). */
type VrrpMode = 'follow' | 'lead' | 'strict';

/** What keepalived calls the thing that moves: a `vrrp_sync_group` or a `vrrp_instance`. */
export interface VrrpInstanceOption {
  /** The word that keepalived writes into its notify FIFO. */
  readonly kind: 'GROUP' | 'INSTANCE';
  readonly name: string;
}

/** Which flows belong to a traffic group (rule A6); a flow matches if any zone or any prefix does. */
export interface GroupSelector {
  readonly zones: readonly number[];
  /** CIDR prefixes that either tuple touches; canonical text. */
  readonly prefixes: readonly string[];
}

/** What moves as one between nodes. */
export interface TrafficGroupOptions {
  /** `default` when the configuration names no groups. */
  readonly name: string;
  readonly instance: VrrpInstanceOption;
  /** Absolute path of the file by which keepalived learns "ready". */
  readonly trackFile: string;
  /** Null when there is only one group: everything in the domain belongs to it. */
  readonly select: GroupSelector | null;
  /** Those of `cluster.virtualAddresses` that move with it; all of them when the only group names none. */
  readonly virtualAddresses: readonly string[];
}

export interface VrrpOptions {
  readonly mode: VrrpMode;
  /** Absolute path of keepalived's `vrrp_notify_fifo`. */
  readonly fifo: string;
  /** keepalived's `advert_int`, if it is told here, for the checks of rules V7 and K6. */
  readonly advertIntervalMs: number | null;
  /** These two affect only a generated keepalived.conf. */
  readonly fastFailover?: boolean;
  readonly priority?: number;
  /** At least one. */
  readonly groups: readonly TrafficGroupOptions[];
}

/** keepalived's files live in a directory that outlives the daemon: its inotify watch is on the directory. */
const KEEPALIVED_DIR = '/var/lib/raftwall/keepalived';

const instanceFields = {
  group: optional('Name of a `vrrp_sync_group`.', vrrpName),
  instance: optional('Name of a `vrrp_instance`.', vrrpName),
};

const selectFields = {
  zones: defaulted(
    'Conntrack zones. The group selects only flows in these zones. If `prefixes` is set too, a flow must match both.',
    list(integer(0, 65_535), { min: 0, max: 65_536 }),
    [],
  ),
  prefixes: defaulted(
    'The group selects only flows that have an address in one of these prefixes, before or after NAT.',
    list(ipPrefix, { min: 0, max: 1024 }),
    [],
  ),
};

const placements = list(virtualAddress, { min: 0, max: 1024 });

const groupAddresses: Reader<readonly string[]> = {
  allowed: placements.allowed,
  read(value, at, faults) {
    const read = placements.read(value, at, faults);
    return read === undefined ? undefined : bareAddresses(read);
  },
};

/** Keys of `vrrp.groups[]`. */
const groupFields = {
  name: required('Name of the traffic group, equal on all members.', identifier),
  instance: required(
    "The group's VRRP sync group or instance. Give exactly one.",
    mapping(instanceFields),
  ),
  trackFile: required(
    "Track file that reports this group's readiness to keepalived.",
    absolutePath(),
  ),
  select: optional(
    "Selects the group's flows. Required with several groups.",
    mapping(selectFields),
  ),
  virtualAddresses: optional(
    "The group's VIPs, out of `cluster.virtualAddresses`. Default: those inside its prefixes.",
    groupAddresses,
  ),
};

/** keepalived's own default of `advert_int`. */
export const ADVERT_INTERVAL_MS_DEFAULT = 1000;

/** Keys of `vrrp`. */
export const vrrpFields = {
  mode: defaulted(
    '`follow`: VRRP chooses the active node. `lead`: the VIPs follow the Raft leader. `strict`: only a leader with a quorum may own the VIPs.',
    oneOf(['follow', 'lead', 'strict']),
    'follow',
  ),
  instance: optional(
    'The VRRP sync group or instance. Give either `group` or `instance`. Cannot be combined with `vrrp.groups`.',
    mapping(instanceFields),
  ),
  fifo: defaulted(
    "keepalived's `vrrp_notify_fifo`. Its directory must not be removed when raftwalld stops.",
    absolutePath(),
    `${KEEPALIVED_DIR}/fifo`,
  ),
  trackFile: optional(
    `Track file that reports readiness to keepalived. Default: ${KEEPALIVED_DIR}/ready. Cannot be combined with \`vrrp.groups\`.`,
    absolutePath(),
  ),
  advertIntervalMs: optional(
    '`advert_int` of a generated keepalived.conf. raftwalld derives its timers from the `advert_int` of the running keepalived, or from this key if it is longer or keepalived.conf cannot be read.',
    integer(10, 40_950_000, 'milliseconds'),
  ),
  fastFailover: optional(
    'Generates keepalived.conf for a [failover within 100 ms](../operations/fast-failover.md), and makes 20 the default of `advertIntervalMs`. Only in the mode `follow`.',
    flag,
  ),
  priority: optional(
    "This firewall's `priority` in a generated keepalived.conf. The default is 100. With `fastFailover` or the mode `strict`, the default depends on the position of the firewall in `cluster.members`.",
    integer(1, 254),
  ),
  groups: optional(
    'Several traffic groups, instead of `instance` and `trackFile`.',
    list(mapping(groupFields), { min: 1, max: 64 }),
  ),
};

/** Track file of the only group unless set. */
export const DEFAULT_TRACK_FILE = `${KEEPALIVED_DIR}/ready`;
