import type { CheckpointPosition, FlowFields } from '@raftwall/flow-table';
import type { Entry as LogEntry } from 'raft-ts';
import type { MemoryLogStore, MemorySnapshotStore, SimNetwork } from 'raft-ts/testing';
import type { Consensus, Outcome, Stamp, StoredTenures } from '../src/base/ports.ts';
import type { Problem } from '../src/views/health.ts';
import type { ConntrackModel, Entry } from './conntrack-model.ts';
import type { VrrpInstance } from './keepalived-model.ts';
import type { NetworkModel } from './paths/network-model.ts';
import type { MemberPorts } from './sim-connections.ts';
import type { SimProcess } from './sim-process.ts';
import type { SimSteering } from './sim-steering.ts';
import type { SitePlan } from './site-plan.ts';
import type { World } from './world.ts';

/** The rows as creates, and the `localIndex` of each. */
export interface StoredRows {
  readonly flows: Uint8Array;
  readonly indexes: readonly number[];
}

/** A data directory. */
export interface Disk {
  /** It was made for a member that joins a running cluster. */
  readonly joins: boolean;
  readonly log: MemoryLogStore;
  readonly snapshots: MemorySnapshotStore;
  stamp: Stamp | null;
  tenures: StoredTenures | null;
  savedPages: readonly Uint8Array[];
  checkpoint: (CheckpointPosition & StoredRows) | null;
}

/** Checks what the daemons do. */
export interface Observer {
  onStart(host: Host, consensus: Consensus): void;
  onApplied(host: Host, entries: readonly LogEntry[], outcomes: readonly Outcome[]): void;
  /** The daemon has deleted an entry of its kernel. */
  onDeleted(host: Host, entry: Entry): void;
  /** The daemon has created an entry in its kernel. */
  onCreated?(host: Host, flow: FlowFields): void;
  /** The daemon has released the first reply of this entry. */
  onReleased(host: Host, entry: Entry, heldMs: number): void;
  /** One machine is about to lose power. The connections that are open now have to survive. */
  onPowerLoss(): void;
  /** keepalived has added or removed a VIP. */
  onVip(host: Host, group: number): void;
}

/** A machine as its daemon sees it. */
export interface Host {
  readonly id: string;
  readonly isWitness: boolean;
  readonly steering: SimSteering;
  readonly paths: NetworkModel;
  readonly boots: number;
  readonly diskStallMs: number;
  /** Added to the wall clock by which an outage is measured. */
  readonly clockJumpMs: number;
  readonly world: World;
  readonly plan: SitePlan;
  readonly network: SimNetwork;
  readonly memberPorts: MemberPorts;
  /** The addresses of the hosts that answer nothing. */
  readonly deadHosts: ReadonlySet<string>;
  /** What the comparison of the firewalls finds. */
  readonly differences: readonly Problem[];
  readonly keepalived: SimProcess | null;
  /** The members to which the transport has yet to change to a spare link. */
  readonly deadLinks: ReadonlySet<string>;
  /** The ids of the connections whose reply a daemon here has seen in an event. */
  readonly reported: Set<number>;
  readonly observer: Observer;
  readonly disk: Disk;
  readonly conntrack: ConntrackModel;
  /** One for each traffic group; none on a witness. */
  readonly instances: readonly VrrpInstance[];
  /** When each VIP that it has was added. */
  readonly vipTimes: ReadonlyMap<string, number>;
  addresses(): readonly string[];
  killDaemon(): void;
}
