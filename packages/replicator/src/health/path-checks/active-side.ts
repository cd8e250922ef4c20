import { nextBeatMs } from '../../base/tasks.ts';
import { ActiveRoutes, type ActiveRoutesDependencies } from './active-routes.ts';
import { FlowClasses } from './flow-classes.ts';
import type { Layout } from './layout.ts';
import { gatewaysMax, planLinks } from './link-plan.ts';
import type { MeasuredPath, PlannedLink } from './messages.ts';
import type { Neighbor, NetworkTables, NextHop } from './network.ts';
import { roundMs } from './pace.ts';
import { isRoute, type Path } from './path.ts';

/** The kernel's tables are read again after this time. Large ones wait longer, so that the cost stays the same. */
const tablesMs = { searching: roundMs, usual: 10_000, atRest: 60_000, perEntry: 25 } as const;
const mismatchMs = 500;
const marksMax = 4;

export interface ActiveSideDependencies extends ActiveRoutesDependencies {
  /** It changes when the flows of the group do. */
  readonly flowsVersion: () => string;
  readonly areHostsGone: (link: string) => boolean;
  readonly onTables: () => void;
  readonly onError: (error: unknown) => void;
}

/** What the firewall knew as a standby. */
export interface Inheritance {
  readonly paths: readonly Path[];
  readonly hosts: readonly Neighbor[];
}

/** The active node decides what all firewalls check: which interfaces, neighbors and paths. */
export class ActiveSide {
  readonly routes: ActiveRoutes;
  /** The same array until it changes. null before the kernel's tables are read. */
  plan: readonly PlannedLink[] | null = null;
  readonly #dependencies: ActiveSideDependencies;
  #hosts: readonly Neighbor[];
  #tables: NetworkTables | null = null;
  #read = { atMs: Number.NEGATIVE_INFINITY, flowsVersion: '', refusals: 0 };
  #isReading = false;
  #classes: { readonly made: FlowClasses; readonly key: string; readonly serial: number } | null =
    null;
  #plannedFrom: readonly unknown[] = [];
  #roundAtMs = 0;
  #measuredAtMs = 0;

  constructor(
    node: string,
    dependencies: ActiveSideDependencies,
    inherited: Inheritance,
    nowMs: number,
  ) {
    this.#dependencies = dependencies;
    this.#hosts = inherited.hosts;
    this.routes = new ActiveRoutes(node, dependencies, inherited.paths, nowMs);
  }

  get flowClasses(): FlowClasses | null {
    return this.#classes?.made ?? null;
  }

  dueAtMs(nowMs: number): number {
    if (this.#tables === null) return Number.POSITIVE_INFINITY;
    if (!this.routes.hasNewMismatch(nowMs)) return this.#roundAtMs;
    return Math.min(this.#roundAtMs, this.#measuredAtMs + mismatchMs);
  }

  /**
   * @param isWhole a standby waits for all paths
   * @returns the paths for the standbys; null if none are due
   */
  advance(layout: Layout, isWhole: boolean, nowMs: number): MeasuredPath[] | null {
    if (!this.#isReading && nowMs >= this.#read.atMs + this.#tablesPeriodMs)
      void this.#readTables(layout, nowMs);
    const [tables, classes] = [this.#tables, this.#classes];
    if (tables === null || classes === null) return null;
    const isRound = isWhole || nowMs >= this.#roundAtMs;
    if (isRound) {
      this.#roundAtMs = nextBeatMs(nowMs, roundMs);
      const version = `${this.#dependencies.flowsVersion()} ${classes.serial}`;
      this.routes.scan(
        { layout, classes: classes.made, marks: marksOf(tables), version },
        isWhole,
        nowMs,
      );
    }
    let paths: MeasuredPath[] | null = null;
    if (isRound || nowMs >= this.dueAtMs(nowMs)) {
      const turn = isWhole ? 'whole' : 'turn';
      paths = this.routes.measure(isRound ? turn : 'mismatched', layout, tables, nowMs);
      this.#measuredAtMs = nowMs;
    }
    this.#updatePlan(layout, tables, paths ?? []);
    return paths;
  }

  get #tablesPeriodMs(): number {
    if (this.#tables === null) return tablesMs.searching;
    if (this.#read.refusals !== this.routes.refusals) return 0;
    if (this.#read.flowsVersion === this.#dependencies.flowsVersion()) return tablesMs.atRest;
    const isSearching = this.plan?.some((it) => it.gateways.length + it.hosts.length === 0);
    const entries = this.#tables.routes.length + this.#tables.neighbors.length;
    return Math.max(isSearching ? tablesMs.searching : tablesMs.usual, entries * tablesMs.perEntry);
  }

  async #readTables(layout: Layout, nowMs: number): Promise<void> {
    const { network, flowsVersion, onTables, onError } = this.#dependencies;
    this.#isReading = true;
    // The next read then falls on a round.
    this.#read = {
      atMs: nextBeatMs(nowMs, roundMs) - roundMs,
      flowsVersion: flowsVersion(),
      refusals: this.routes.refusals,
    };
    try {
      const tables = await network.readTables();
      const connected = [...layout.links.values()].map((it) => it.networks);
      const routed = tables.isPartial ? null : tables.routes.map((it) => it.network);
      const key = JSON.stringify([connected, routed, tables.rules]);
      if (key !== this.#classes?.key) {
        const serial = (this.#classes?.serial ?? 0) + 1;
        this.#classes = { made: new FlowClasses(tables, layout), key, serial };
      }
      this.#tables = tables;
      onTables();
    } catch (error) {
      onError(error);
    }
    this.#isReading = false;
  }

  #updatePlan(layout: Layout, tables: NetworkTables, measured: readonly MeasuredPath[]): void {
    const { areHostsGone } = this.#dependencies;
    const inputs = [layout, tables];
    const isCurrent = inputs.every((it, at) => it === this.#plannedFrom[at]);
    if (isCurrent && this.#covers(measured)) return;
    this.#plannedFrom = inputs;
    const keptHosts = this.#hosts.filter(({ link }) => !areHostsGone(link));
    const plan = planLinks({ layout, tables, usedHops: this.routes.usedHops, keptHosts });
    this.#hosts = plan.flatMap(({ name, hosts }) =>
      hosts.map((address) => ({ link: name, address })),
    );
    if (JSON.stringify(plan) !== JSON.stringify(this.plan)) this.plan = plan;
  }

  /** Whether the plan has the interfaces and the gateways of these paths. */
  #covers(measured: readonly MeasuredPath[]): boolean {
    if (measured.length === 0) return true;
    const planned = new Map(this.plan?.map((it) => [it.name, it]));
    const isPlanned = ({ link, gateway }: NextHop): boolean => {
      const gateways = planned.get(link)?.gateways;
      if (gateways === undefined) return false;
      return gateway === null || gateways.includes(gateway) || gateways.length === gatewaysMax;
    };
    return measured.every(({ legs }) =>
      legs.every(({ result }) => !isRoute(result) || result.hops.every(isPlanned)),
    );
  }
}

function marksOf({ rules }: NetworkTables): number[] {
  const marks = rules.filter((it) => it.markMask !== 0).map((it) => it.mark);
  return marks.length === 0 ? [] : [0, ...[...new Set(marks)].slice(0, marksMax)];
}
