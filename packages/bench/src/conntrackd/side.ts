import type { FlowSet } from '../load/flow-set.ts';

/** One firewall of a side. */
export interface SideNode {
  /** Path of its network namespace. */
  readonly namespace: string;
  /** Of the daemon that replicates. */
  readonly pid: number;
}

/** One way to replicate flows, set up in the lab, with one firewall that carries the traffic. */
export interface Side {
  readonly active: SideNode;
  readonly standbys: readonly SideNode[];
  /** Whether a standby's kernel has the flows before it becomes active. */
  readonly isKernelFollowing: boolean;
  /** The replied flows that a standby holds, be it in its kernel or in a cache. */
  replicated(standby: SideNode): Promise<FlowSet>;
  /** The active firewall loses power. @returns the one that gets the addresses, as soon as it has them */
  fail(): Promise<SideNode>;
  /** Behind `fail`: resolves when the successor's daemon has done what it does as MASTER, and no flow is on its way any more. */
  takeOver(): Promise<void>;
  /** Remarks of the side itself, such as counters of lost messages. */
  remarks(): Promise<readonly string[]>;
  remove(): void;
}
