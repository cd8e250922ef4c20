import type { FlowFields } from '@raftwall/flow-table';
import type { SessionCounts } from './session-history.ts';

/** Only the kernel's own entries have the ids by which nftables counts. */
export type IdentifiedEntry = FlowFields & { readonly id: number };

/** Visits each conntrack entry. The entry is reused. */
export type EntryScan = (visit: (entry: IdentifiedEntry) => void) => Promise<void>;

/** A TCP or UDP port of a host. */
export interface Endpoint {
  readonly address: string;
  readonly port: number;
}

/** A session or a service without packets is absent. */
export interface Counts {
  /** By conntrack id. */
  readonly sessions: ReadonlyMap<number, SessionCounts>;
  /** By `serviceKey`. All new TCP connections to one address and port count as if they were one session. */
  readonly services: ReadonlyMap<string, SessionCounts>;
}

export function serviceKey({ address, port }: Endpoint): string {
  return `${address} ${port}`;
}

/** Counts the packets of some sessions and services in this kernel. Each method rejects if the rules do not load. */
export interface SessionCounter {
  /** Counts some sessions of each interface, protocol and size of packet, and the services that answer. */
  sample(): Promise<void>;
  /** Counts these instead. */
  watch(ids: readonly number[], services: readonly Endpoint[]): Promise<void>;
  watchAlso(ids: readonly number[]): Promise<void>;
  read(): Promise<Counts>;
  remove(): Promise<void>;
}

/** Finds the ids of conntrack entries by their tuples. */
export interface EntryLookup {
  /** One call at a time. @returns null for a flow that the kernel has not reported */
  idsOf(flows: readonly FlowFields[]): Promise<(number | null)[]>;
  stop(): Promise<void>;
}

/** What the judge of a move needs of a firewall's kernel. */
export interface CountingKernel {
  readonly scan: EntryScan;
  newCounter(): Promise<SessionCounter>;
  /** The caller stops it. */
  newLookup(): EntryLookup;
  /** Repeats the gratuitous ARP and the neighbor advertisements for the VIPs that this firewall has. It never throws. */
  announce(): void;
}
