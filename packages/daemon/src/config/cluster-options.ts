import { defaulted, list, mapping, required } from './field.ts';
import { type Endpoint, endpoint } from './net-fields.ts';
import { identifier, oneOf } from './scalar-fields.ts';
import { type VirtualAddressPlacement, virtualAddress } from './virtual-address.ts';

/** Names of the timing profiles (rule V7). */
export type TimingName = 'default' | 'fast' | 'slow';

/** Raft timers in milliseconds. An election timeout is drawn anew from `[min, max]` each time. */
export interface TimingProfile {
  readonly name: TimingName;
  readonly heartbeatMs: number;
  readonly electionTimeoutMsMin: number;
  readonly electionTimeoutMsMax: number;
}

/** One of the first voters. */
interface MemberOption {
  readonly id: string;
  readonly address: Endpoint;
  readonly backupAddresses?: readonly Endpoint[];
}

/** What all members must have equal (`members` only at the cluster's birth: later changes go through the API). */
export interface ClusterOptions {
  readonly name: string;
  readonly members: readonly MemberOption[];
  readonly timing: TimingProfile;
  /** `move` when absent. */
  readonly pathChecks?: 'move' | 'report' | 'off';
  /** Addresses that move with VRRP: nobody's own (rule K1). Canonical text, each once, empty without `vrrp`. */
  readonly virtualAddresses: readonly string[];
  /** The entries of `virtualAddresses` in the file, with the prefix length and interface that each names. */
  readonly virtualAddressPlacements: readonly VirtualAddressPlacement[];
}

/** The profiles of rule V7: heartbeat, smallest and largest election timeout in milliseconds. */
export const TIMING_PROFILES: Readonly<Record<TimingName, TimingProfile>> = Object.freeze({
  default: Object.freeze({
    name: 'default',
    heartbeatMs: 75,
    electionTimeoutMsMin: 300,
    electionTimeoutMsMax: 600,
  }),
  fast: Object.freeze({
    name: 'fast',
    heartbeatMs: 50,
    electionTimeoutMsMin: 150,
    electionTimeoutMsMax: 300,
  }),
  slow: Object.freeze({
    name: 'slow',
    heartbeatMs: 250,
    electionTimeoutMsMin: 1000,
    electionTimeoutMsMax: 2000,
  }),
});

/** Most VIPs of a cluster. */
export const VIRTUAL_ADDRESSES_MAX = 1024;

const timingName = oneOf(['default', 'fast', 'slow']);

/** Keys of `cluster.members[]`. */
const memberFields = {
  id: required('Id of the member. It cannot be changed later.', identifier),
  address: required(
    'The address at which the other members reach this one. The default port is 7650. A link-local address needs its interface, such as `%eth2`.',
    endpoint(7650),
  ),
  backupAddresses: defaulted(
    'Its addresses on [spare links](../operations/members.md#spare-links), in the order of preference. A reload applies them. Each member sends its own backup addresses to the other members.',
    list(endpoint(7650), { min: 0, max: 3 }),
    [],
  ),
};

/** Keys of `cluster`. */
export const clusterFields = {
  name: required('Name of the cluster. Members refuse peers with another name.', identifier),
  members: required(
    'With `peers.secretFile`: all members. Otherwise the voting members at the first start of the cluster; make later changes with `raftwall members`. A joining node lists at least one reachable member.',
    list(mapping(memberFields), { min: 1, max: 64 }),
  ),
  timing: defaulted(
    'Raft heartbeat interval and election timeout. `default`: 75 ms and 300 to 600 ms. `fast`: 50 and 150 to 300. `slow`: 250 and 1000 to 2000.',
    timingName,
    'default',
  ),
  pathChecks: defaulted(
    'The [checks of interfaces and routes](../operations/path-checks.md). `move`: the traffic avoids a firewall that fails. `report`: problems are only shown. `off`: no probe is sent.',
    oneOf(['move', 'report', 'off']),
    'move',
  ),
  virtualAddresses: defaulted(
    'The virtual IPs (VIPs) that another failover manager moves, or that `raftwall keepalived-config` should write. raftwalld reads those of keepalived.conf itself. Use the same order on all members and add new ones at the end: `raftwall keepalived-config` derives the VRRP router ids from the order.',
    list(virtualAddress, { min: 0, max: VIRTUAL_ADDRESSES_MAX }),
    [],
  ),
};
