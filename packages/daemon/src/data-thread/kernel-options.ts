import type { FilterPrefix, Pace } from '@raftwall/netlink';

export interface NetlinkKernelOptions {
  /** Path of a network namespace such as `/run/netns/blue`; the process's own when absent. */
  readonly namespace?: string;
  /** In a trial, a dump must add no entries. */
  readonly isReadOnly?: boolean;
  readonly tcpWindowTracking: 'liberal' | 'strict';
  /** Receive buffer for events. */
  readonly eventBufferBytes: number;
  /** IP protocols whose events are of interest. */
  readonly protocols: readonly number[];
  /** Flows with an original end in one of these are of none. */
  readonly ignorePrefixes: readonly FilterPrefix[];
  /** Zones whose flows are of interest; empty: all. */
  readonly zones: readonly number[];
  /** How long events are gathered; 1 to 20 ms when absent. */
  readonly pace?: Partial<Pace>;
}

/** The options that the kernel filters events by. */
export type EventFilter = Pick<
  NetlinkKernelOptions,
  'protocols' | 'ignorePrefixes' | 'zones' | 'pace'
>;

export interface ThreadKernelOptions extends NetlinkKernelOptions {
  /** Of the main thread's sockets, whose writes cause no events. */
  readonly hostPortIds: readonly number[];
  /** The replicator's `syntheticDestination`. An import would load that whole package into the thread. */
  readonly passDestination: Uint8Array;
}

/** The namespace alone, as the netlink package takes it. */
export function placeOf({ namespace }: NetlinkKernelOptions): { namespace?: string } {
  return namespace === undefined ? {} : { namespace };
}
