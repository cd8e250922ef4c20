import type { AdminPort, NodeEvent, NodeStatus, UnplannedFailover } from '@raftwall/replicator';
import { Counter, Gauge, Histogram, type Registry } from 'prom-client';
import { DURATION_SECONDS } from './described-metrics.ts';

type VrrpState = NonNullable<NodeStatus['vrrp']>['state'];

const VRRP_STATES: readonly VrrpState[] = ['MASTER', 'BACKUP', 'FAULT', 'STOP', 'UNKNOWN'];

/** What happens when the traffic moves to another node, and what VRRP says. */
export class TakeoverMetrics {
  readonly #node: Pick<AdminPort, 'status'>;
  readonly #nowMs: () => number;
  readonly #failovers: Counter;
  readonly #seconds: Histogram;
  #active: string | null;
  #masterSinceMs: number | null = null;

  /** @param nowMs A monotonic clock. */
  constructor(
    registry: Registry,
    node: Pick<AdminPort, 'status' | 'onEvent'>,
    nowMs: () => number = () => performance.now(),
  ) {
    this.#node = node;
    this.#nowMs = nowMs;
    this.#active = node.status().active;
    this.#failovers = new Counter({
      name: 'raftwall_failovers_total',
      help: 'Changes of the active node of the first traffic group',
      registers: [registry],
    });
    this.#seconds = new Histogram({
      name: 'raftwall_takeover_seconds',
      help: 'Time from this node becoming VRRP MASTER until its activation is applied here',
      buckets: [...DURATION_SECONDS],
      registers: [registry],
    });
    registerVrrpState(registry, node);
    node.onEvent((event) => this.#onEvent(event));
  }

  #onEvent({ kind, details }: NodeEvent): void {
    if (kind === 'vrrp') this.#onVrrp(details['state'] === 'MASTER');
    else if (kind === 'activation') this.#onActivation();
  }

  #onVrrp(isMaster: boolean): void {
    if (!isMaster) this.#masterSinceMs = null;
    else this.#masterSinceMs ??= this.#nowMs();
  }

  /** Of releases too: then nobody is active, and the next one decides whether the traffic has moved. */
  #onActivation(): void {
    const { active, node } = this.#node.status();
    if (active === null) return;
    if (this.#active !== null && this.#active !== active) this.#failovers.inc();
    this.#active = active;
    if (active !== node || this.#masterSinceMs === null) return;
    this.#seconds.observe((this.#nowMs() - this.#masterSinceMs) / 1000);
    this.#masterSinceMs = null;
  }
}

/** A counter would miss the first failover of a series, and name no member. */
export function registerUnplannedFailovers(
  registry: Registry,
  node: Pick<AdminPort, 'status'>,
  failovers: () => readonly UnplannedFailover[],
): void {
  new Gauge({
    name: 'raftwall_unplanned_failover_age_seconds',
    help: 'Time since this node took the traffic from that member without a transfer, a drain, a shutdown or a failback, also without a quorum; absent after 10 minutes',
    labelNames: ['group', 'epoch', 'member', 'to', 'cause'],
    registers: [registry],
    collect() {
      this.reset();
      for (const { group, epoch, from, cause, ageMs } of failovers())
        this.set({ group, epoch, member: from, to: node.status().node, cause }, ageMs / 1000);
    },
  });
}

function registerVrrpState(registry: Registry, node: Pick<AdminPort, 'status'>): void {
  new Gauge({
    name: 'raftwall_vrrp_state',
    help: "1 for this node's VRRP state, 0 for the other states; absent without VRRP",
    labelNames: ['state'],
    registers: [registry],
    collect() {
      this.reset();
      const { vrrp } = node.status();
      if (vrrp === null) return;
      for (const state of VRRP_STATES) this.set({ state }, Number(state === vrrp.state));
    },
  });
}
