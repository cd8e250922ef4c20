import { Protocol } from '@raftwall/netlink/constants';
import { type RaftNodeOptions, timingProfiles } from 'raft-ts';
import type { Random } from 'raft-ts/testing';
import {
  activityDefaults,
  applierDefaults,
  captureDefaults,
  checksDefaults,
  hooksDefaults,
  type ReplicatorOptions,
  readinessDefaults,
  replicationDefaults,
  resyncDefaults,
  roomDefaults,
  type VrrpMode,
} from '../src/base/options.ts';
import type { CacheSizes } from '../src/replication/data-thread/setup.ts';
import { lossyRules } from './lossy-modes.ts';
import { simTimeouts } from './sim-kernel.ts';
import type { SiteKind } from './site-kinds.ts';

/** How a simulated site is set up. */
export interface SitePlan {
  /** null: there is no VRRP, and the leader is the active node. */
  readonly mode: VrrpMode | null;
  readonly firewalls: number;
  readonly hasWitness: boolean;
  readonly groups: number;
  /** By firewall: its VRRP priority, if that is not 100. */
  readonly priorities: Readonly<Record<string, number>>;
  /** The kernel destroys its own NAT entries when their VIP is removed. */
  readonly masquerades: boolean;
  /** keepalived's notifications arrive late, and some are lost. */
  readonly hasSlowFifo: boolean;
  /** The longest time that a dump of a kernel takes. */
  readonly dumpMs: number;
  /** With few, a member that was away needs a snapshot. */
  readonly trailingEntries: number;
  /** In small caches, the few flows of a run collide as those of a busy site do. */
  readonly cacheSizes?: CacheSizes & { readonly deadlines: number };
  /** Every flow's mode is `sync`, and not `async`. */
  readonly isSync?: boolean;
  /** The thread that reads the events sometimes waits so long for a CPU. */
  readonly eventStallMs?: number;
  /** `vrrp.fastFailover`. */
  readonly isFast?: boolean;
  readonly hasSpareLinks?: boolean;
  /** Clients of the VIPs open five times as many connections, and reuse most tuples, often within milliseconds or with another NAT port. */
  readonly reusesTuples?: boolean;
  /** They also reuse UDP tuples, before or after the entry has expired. */
  readonly reusesUdp?: boolean;
  /** Rules give some clients the modes `none` and `delayed`. */
  readonly hasLossyModes?: boolean;
  /** A UDP flow gets another NAT port on a VIP's owner that lacks it. */
  readonly hasRandomNat?: boolean;
  readonly hasLongFaults?: boolean;
  readonly hasDeletes?: boolean;
  readonly hasBlackout?: boolean;
  /** The daemons run the health watch and the proofs, and exchange reports. */
  readonly isWatched?: boolean;
  /** The daemons check their interfaces and routes. */
  readonly paths?: {
    readonly failbackDelayMs?: number;
    /** By firewall, if not `move`. */
    readonly checks?: Readonly<Record<string, 'report' | 'off'>>;
  };
  /** The daemons check and judge planned moves. */
  readonly isGuarded?: boolean;
  /** No daemon writes its kernel. */
  readonly isTrial?: boolean;
  /** Routers send the packets to any firewall. */
  readonly routes?: {
    readonly isAsymmetric: boolean;
    readonly hasPortRanges: boolean;
    /** Clients close at once and reuse their ports within milliseconds. */
    readonly isHasty: boolean;
    /** The firewalls steer both directions to the owner. */
    readonly isSteered?: boolean;
  };
}

/** A TCP connection of this age survives a blackout. */
export const restoredAfterMs = 2_000;

export function drawLongFaultMs(random: Random): number {
  return random.between(11_000, random.chance(0.8) ? 30_000 : 80_000);
}

export function drawRoutedPlan(random: Random, kind: SiteKind): SitePlan {
  const { isHasty = false, isSteered = false, hasBlackout = false, hasLongFaults = false } = kind;
  const isAsymmetric = random.chance(0.5) && !isSteered;
  const hasPortRanges = random.chance(0.8) || isHasty || isSteered;
  const routes = { isAsymmetric, hasPortRanges, isHasty, isSteered };
  const mode = random.pick([null, null, 'follow'] as const);
  return {
    ...drawSite(random),
    mode,
    groups: 1,
    masquerades: false,
    routes,
    hasBlackout,
    hasLongFaults,
  };
}

/** In half of the sites, the priorities differ by up to just under one weight. */
export function drawPlan(random: Random, kind: SiteKind): SitePlan {
  const { isSync = false, reusesTuples = false, isMixed = false, hasLongFaults = false } = kind;
  const plan: SitePlan = {
    ...drawSite(random),
    isSync,
    reusesTuples,
    hasLongFaults,
    hasRandomNat: (isMixed || hasLongFaults) && random.chance(0.5),
    hasDeletes: kind.hasDeletes === true,
    reusesUdp: isMixed,
    hasLossyModes: isMixed && random.chance(0.5),
  };
  if (kind.hasDeletes && random.chance(0.5))
    Object.assign(plan, { mode: 'follow', firewalls: 2, hasWitness: false });
  if (kind.isPairOrFast) {
    const pair = { firewalls: 2, hasWitness: false };
    const fast = { isFast: true, priorities: { fw1: 130, fw2: 102, fw3: 74, fw4: 116, fw5: 88 } };
    return {
      ...plan,
      mode: 'follow',
      hasSpareLinks: true,
      ...random.pick([pair, fast, { ...pair, ...fast }]),
    };
  }

  if (random.chance(0.5)) return plan;
  const priorities = foundersOf(plan).map((id) => [id, random.integer(100, 119)]);
  return { ...plan, priorities: Object.fromEntries(priorities) };
}

/** Most are pairs. The mode `strict` needs three voters for a failover. */
export function drawWatchedPlan(random: Random): SitePlan {
  const plan = { ...drawSite(random), isWatched: true };
  const isPair = plan.mode !== 'strict' && random.chance(0.75);
  const hasWitness = !isPair && random.chance(0.5);
  return { ...plan, firewalls: isPair || hasWitness ? 2 : 3, hasWitness };
}

export function drawPathPlan(random: Random): SitePlan {
  const plan = { ...drawWatchedPlan(random), groups: 1, masquerades: false, dumpMs: 30, paths: {} };
  return random.chance(0.15) ? { ...plan, mode: null, isWatched: false } : plan;
}

/** Where a firewall is preferred, the move is its failback. */
export function drawGuardedPlan(random: Random): SitePlan {
  const plan = { ...drawWatchedPlan(random), groups: 1, masquerades: false, isGuarded: true };
  const hasFailback = plan.mode === 'follow' && random.chance(0.5);
  return { ...plan, priorities: hasFailback ? { fw1: 110 } : {} };
}

function drawSite(random: Random): SitePlan {
  const [firewalls, hasWitness] = random.pick<readonly [number, boolean]>([
    ...Array.from({ length: 6 }, () => [3, false] as const),
    ...Array.from({ length: 3 }, () => [2, true] as const),
    [4, true],
  ]);
  const drawSize = (): number => random.pick([8, 64, 4_096]);
  return {
    mode: random.pick(['follow', 'follow', 'lead', 'strict'] as const),
    firewalls,
    hasWitness,
    groups: random.chance(0.25) ? 2 : 1,
    priorities: random.chance(0.4) ? { [`fw${random.integer(1, firewalls)}`]: 101 } : {},
    masquerades: random.chance(0.2),
    hasSlowFifo: random.chance(0.75),
    dumpMs: random.pick([3, 3, 30, 300, 1_500]),
    eventStallMs: random.pick([0, 40]),
    trailingEntries: random.pick([4, 4_096]),
    cacheSizes: {
      commits: drawSize(),
      newEntries: drawSize(),
      pendingRecords: drawSize(),
      deadlines: drawSize(),
    },
  };
}

/** The first members. */
export function foundersOf({ firewalls, hasWitness }: SitePlan): readonly string[] {
  const ids = Array.from({ length: firewalls }, (_, at) => `fw${at + 1}`);
  return hasWitness ? [...ids, 'w9'] : ids;
}

export function numberOf(id: string): number {
  return Number(id.at(-1));
}

export function addressOf(id: string): string {
  return `10.77.0.${numberOf(id)}`;
}

/** A group's VIP, which is also its SNAT address. */
export function vipOf(group: number): string {
  return `192.168.1.${100 + group}`;
}

export function groupNameOf(group: number): string {
  return ['blue', 'green'][group]!;
}

/** As the daemon's defaults. */
export function raftOptionsOf(plan: SitePlan, id: string, joins: boolean): RaftNodeOptions {
  const founders = foundersOf(plan).filter((founder) => !joins || founder !== id);
  return {
    id,
    members: Object.fromEntries(founders.map((founder) => [founder, `${addressOf(founder)}:7650`])),
    timing: timingProfiles.default,
    proposalTimeoutMs: 1_500,
    readTimeoutMs: 1_500,
    compactionTrailingEntries: plan.trailingEntries,
    leaseDriftMax: plan.mode === 'strict' ? 0.1 : null,
  };
}

/** As the daemon's defaults. */
export function replicatorOptionsOf(
  plan: SitePlan,
  node: string,
  kernelIncarnation: string,
): ReplicatorOptions {
  const vips = Array.from({ length: plan.groups }, (_, group) => vipOf(group));
  return {
    cluster: 'sim',
    node,
    version: '0.0.0',
    groups: vips.map((vip, group) => ({
      name: groupNameOf(group),
      select: { zones: [], prefixes: [vip] },
      virtualAddresses: [vip],
    })),
    kernelIncarnation,
    vrrpMode: plan.mode,
    pathChecks: plan.paths?.checks?.[node] ?? 'move',
    domain: {
      protocols: [Protocol.tcp, Protocol.udp],
      ignorePrefixes: [],
      onlyPrefixes: [],
      zones: [],
      virtualAddresses: vips,
      peerAddresses: [],
    },
    capture: captureDefaults,
    replication: {
      ...replicationDefaults,
      default: plan.isSync ? 'sync' : 'async',
      rules: plan.hasLossyModes ? lossyRules : [],
      asymmetric: plan.routes?.isAsymmetric ?? false,
    },
    applier: {
      ...applierDefaults,
      ...simTimeouts,
      batchMessagesMax: 8,
      batchesInFlightMax: 2,
      writesKernel: !plan.isTrial,
    },
    room: roomDefaults,
    hooks: hooksDefaults,
    resync: {
      ...resyncDefaults,
      // As if the table were large.
      fullPauseMsPerEntry: 2_000,
      activeIntervalMs: (1000 * simTimeouts.udpStreamSeconds) / 3,
      deadlinesRemembered: plan.cacheSizes?.deadlines ?? 64,
    },
    checks: checksDefaults,
    activity: activityDefaults,
    readiness: readinessDefaults,
  };
}
