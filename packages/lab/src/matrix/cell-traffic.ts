import { setTimeout as sleep } from 'node:timers/promises';
import { plan } from '../address-plan.ts';
import type { Cluster, ClusterOptions } from '../cluster.ts';
import type { Mend } from '../faults/fault.ts';
import type { ArrivalOutcome } from '../traffic/arrival.ts';
import type { Arrivals, ArrivalsReport } from '../traffic/arrivals.ts';
import type { Traffic, TrafficOptions } from '../traffic/traffic.ts';

const PORTS = {
  async: plan.arrivalsPort,
  sync: plan.arrivalsPort + 1,
  delayed: plan.arrivalsPort + 2,
  none: plan.arrivalsPort + 3,
} as const;
const BEFORE_MS = 500;
/** Longer than VRRP needs to preempt, in case the recovery moves the VIPs. */
const AFTER_MS = 1500;
/** In `async`, a firewall that fails may lose a connection that is younger than this. */
const REPLICATION_MS = 250;
/** After an outage of 10 s, TCP retransmits within this time. */
const SETTLE_MS = 15_000;

/** A cluster in which the port of a new connection selects its replication mode. */
export const everyReplicationMode: ClusterOptions = {
  replicationModes: {
    rules: [
      { match: { protocols: ['tcp'], ports: [PORTS.sync] }, mode: 'sync' },
      { match: { ports: [PORTS.delayed] }, mode: 'delayed', afterMs: 1000 },
      { match: { ports: [PORTS.none] }, mode: 'none' },
    ],
  },
};

/** Whether all kernels must have the flow in this line of `conntrack -L`. Unanswered connections and the mode `none` are not replicated. */
export function isComparable(line: string): boolean {
  return !line.includes(` dport=${PORTS.none} `) && !line.includes('[UNREPLIED]');
}

/** The effect of a fault, as the hosts see it. */
export interface TrafficResult {
  /** Opened and replicated before the fault. */
  readonly sessions: number;
  readonly survived: number;
  /** Longest time without an answer of any session that survived. */
  readonly longestGapMs: number;
  /** Opened before, during and after the fault. */
  readonly newConnections: {
    readonly established: number;
    readonly dead: number;
    readonly neverOpened: number;
    /** The losses that the fault does not excuse, one sentence for each kind. */
    readonly violations: readonly string[];
  };
}

/** The traffic of one measurement, for raftwall and conntrackd alike. Call the methods in the order in which they are declared. */
export class CellTraffic {
  readonly #cluster: Cluster;
  readonly sessions: Traffic;
  #arrivals!: Arrivals;
  #report!: ArrivalsReport;
  #faultAtMs = 0;
  #recoveredAtMs = 0;

  private constructor(cluster: Cluster, sessions: Traffic) {
    this.#cluster = cluster;
    this.sessions = sessions;
  }

  static async open(cluster: Cluster, options?: TrafficOptions): Promise<CellTraffic> {
    return new CellTraffic(cluster, await cluster.openSessions(options));
  }

  async keepOpening(usesEveryMode: boolean): Promise<void> {
    const ports = usesEveryMode ? Object.values(PORTS) : [PORTS.async];
    const targets = ports.map((port) => ({ host: plan.hostB, port }));
    this.#arrivals = await this.#cluster.keepOpening({ targets });
    await sleep(BEFORE_MS);
  }

  async suffer(inject: () => Promise<Mend>): Promise<Mend> {
    this.#faultAtMs = Date.now();
    const mend = await inject();
    await this.sessions.mark();
    return mend;
  }

  /** Call it when the firewalls have recovered. No connection opens after it. */
  async settle(): Promise<void> {
    this.#recoveredAtMs = Date.now();
    await sleep(AFTER_MS);
    [this.#report] = await Promise.all([
      this.#arrivals.settle(SETTLE_MS),
      this.sessions.settle(SETTLE_MS),
    ]);
  }

  /** @param mustLoseNothing Otherwise a connection that opened between the fault and the recovery is counted, but is no violation. */
  async result(mustLoseNothing: boolean): Promise<TrafficResult> {
    const during = await this.sessions.report();
    // A session that has survived the fault may still be cut by the recovery.
    await this.sessions.mark();
    const { sessions, survived, longestGapMs } = await this.sessions.settle(SETTLE_MS);
    const { established, dead, neverOpened } = this.#report;
    const violations = describe(dead.filter((it) => mustLoseNothing || !this.#openedInFault(it)));
    if (mustLoseNothing && neverOpened > 0)
      violations.push(`${neverOpened} connections never opened`);
    return {
      ...{ sessions, survived, longestGapMs: Math.max(during.longestGapMs, longestGapMs) },
      newConnections: { established, dead: dead.length, neverOpened, violations },
    };
  }

  /** Another fault can follow on the same sessions, from {@link keepOpening} on. */
  closeNewConnections(): Promise<void> {
    return this.#arrivals.close();
  }

  async close(): Promise<void> {
    await Promise.all([this.sessions.close(), this.#arrivals.close()]);
  }

  #openedInFault({ establishedAtMs: atMs }: ArrivalOutcome): boolean {
    return atMs! >= this.#faultAtMs - REPLICATION_MS && atMs! <= this.#recoveredAtMs;
  }
}

function describe(dead: readonly ArrivalOutcome[]): string[] {
  return Object.entries(PORTS).flatMap(([mode, port]) => {
    const failures = dead.filter((it) => it.port === port).map(({ failure }) => failure);
    if (failures.length === 0) return [];
    return [
      `${failures.length} new connections in ${mode} died (${[...new Set(failures)].join(', ')})`,
    ];
  });
}
