import { type FlowFields, FlowRecord, type FlowTable } from '@raftwall/flow-table';
import { ConntrackStatus } from '@raftwall/netlink/constants';
import { markOf } from '../../replication/flows/flow-place.ts';
import { blockOf, type FlowClasses } from './flow-classes.ts';
import type { Layout } from './layout.ts';
import type { Network, Route } from './network.ts';
import { Path } from './path.ts';

/** In one call of `scan`. */
const rowsMax = 2_048;
const slotsMax = 65_536;
const tracesMax = 48;
const classesMax = 512;
const blocksMax = 8_192;
/** Between two passes over the table. */
const restMs = { perRow: 2, max: 10_000 } as const;
/** Then another flow stands for a class, so that in time all its addresses are tested. */
const renewalMs = 300_000;
/** A class stays for so long after its last flow, so short connections are covered too. */
const lingerMs = 60_000;

export interface PathSampleDependencies {
  readonly table: FlowTable;
  readonly network: Network;
  /** Whether this firewall forwards the flow for this traffic group. */
  readonly carries: (flow: FlowFields) => boolean;
  /** Whether the firewalls route it differently. It is not replaced then. */
  readonly isMismatched: (path: Path) => boolean;
}

export interface ScanInputs {
  readonly layout: Layout;
  readonly classes: FlowClasses;
  /** Those that ip rules ask for. A packet's mark is not in its conntrack entry, so each is tried. */
  readonly marks: readonly number[];
  /** It changes when the flows or the routes do. */
  readonly version: string;
}

interface FlowClass {
  readonly paths: readonly Path[];
  /** The classes of both ends of the flow that stands for it. */
  readonly ends: readonly string[];
  readonly tracedAtMs: number;
  seenAtMs: number;
}

/** Walks the flow table, and keeps one flow for each route in use, however few flows that has. */
export class PathSample {
  readonly #dependencies: PathSampleDependencies;
  readonly #classes = new Map<string, FlowClass>();
  /** By `blockOf`: the next hop that the kernel has named. */
  readonly #blocks = new Map<number, string>();
  readonly #row = new FlowRecord();
  #slot = 0;
  #pass = { version: '', beganAtMs: Number.NEGATIVE_INFINITY };
  #lastPass = this.#pass;
  #restsUntilMs = 0;

  constructor(dependencies: PathSampleDependencies) {
    this.#dependencies = dependencies;
  }

  get paths(): Path[] {
    return [...this.#classes.values()].flatMap((it) => it.paths);
  }

  /** The next call of `scan` does not rest. */
  hurry(): void {
    this.#restsUntilMs = 0;
  }

  /** Goes on where the last call has stopped. */
  scan(inputs: ScanInputs, nowMs: number): void {
    const { table } = this.#dependencies;
    this.#expire(nowMs);
    if (this.#slot === 0) {
      if (this.#lastPass.version === inputs.version || nowMs < this.#restsUntilMs) return;
      this.#pass = { version: inputs.version, beganAtMs: nowMs };
    }
    const end = Math.min(table.slotEnd, this.#slot + slotsMax);
    let [rows, traces] = [0, 0];
    for (; this.#slot < end && rows < rowsMax && traces < tracesMax; this.#slot += 1) {
      if (!table.has(this.#slot)) continue;
      table.read(this.#slot, this.#row);
      rows += 1;
      traces += this.#visit(this.#row, inputs, nowMs);
    }
    if (this.#slot < table.slotEnd) return;
    this.#slot = 0;
    this.#lastPass = this.#pass;
    this.#restsUntilMs = nowMs + Math.min(restMs.max, restMs.perRow * table.size);
  }

  /** @returns how many paths it has traced */
  #visit(flow: FlowFields, inputs: ScanInputs, nowMs: number): number {
    if ((flow.status & ConntrackStatus.seenReply) === 0) return 0;
    const policy = inputs.classes.policyOf(flow);
    const client = this.#classOf(flow, flow.originalSource, policy, inputs);
    const server = this.#classOf(flow, flow.replySource, policy, inputs);
    // A bridge forwards within one network, and needs no route for that.
    const isBridged = client !== undefined && client === server && policy === '';
    if (isBridged || !this.#dependencies.carries(flow)) return 0;
    const isClientDue = client === undefined || this.#notice(client, nowMs);
    const isServerDue = server === undefined || this.#notice(server, nowMs);
    return isClientDue || isServerDue ? this.#adopt(flow, policy, inputs, nowMs) : 0;
  }

  /** Makes the flow stand for those of its classes that need one. @returns as `#visit` */
  #adopt(flow: FlowFields, policy: string, inputs: ScanInputs, nowMs: number): number {
    const paths = this.#trace(flow, inputs);
    if (this.#blocks.size >= blocksMax) this.#blocks.clear();
    const [toServer, toClient] = paths[0]?.routes ?? [];
    for (const [address, route] of [
      [flow.replySource, toServer],
      [flow.originalSource, toClient],
    ] as const) {
      if (inputs.classes.routeOf(flow.family, address) === undefined)
        this.#blocks.set(blockOf(flow.family, address), hopName(route));
    }
    const ends = [flow.originalSource, flow.replySource].flatMap(
      (it) => this.#classOf(flow, it, policy, inputs) ?? [],
    );
    // A flow without a path must not stand for a route that others use.
    for (const end of paths.length > 0 ? ends : []) {
      if (this.#notice(end, nowMs))
        this.#classes.set(end, { paths, ends, tracedAtMs: nowMs, seenAtMs: nowMs });
    }
    return 1 + inputs.marks.length;
  }

  #classOf(
    { family }: FlowFields,
    address: Uint8Array,
    policy: string,
    { classes }: ScanInputs,
  ): string | undefined {
    const route = classes.routeOf(family, address) ?? this.#blocks.get(blockOf(family, address));
    return route === undefined ? undefined : route + policy;
  }

  /** A flow of that class exists. @returns whether the class needs a new path */
  #notice(end: string, nowMs: number): boolean {
    const known = this.#classes.get(end);
    if (known === undefined) return this.#classes.size < classesMax;
    known.seenAtMs = nowMs;
    return (
      nowMs - known.tracedAtMs >= renewalMs && !known.paths.some(this.#dependencies.isMismatched)
    );
  }

  /** One path for each way that a mark can send the flow. */
  #trace(flow: FlowFields, { layout, marks }: ScanInputs): Path[] {
    const byTables = new Map<string, Path>();
    for (const mark of new Set([markOf(flow), ...marks])) {
      const path = Path.of(flow, mark, layout, this.#dependencies.network);
      const tables = String(path?.routes?.map((it) => it.table));
      if (path !== null && !byTables.has(tables)) byTables.set(tables, path);
    }
    return [...byTables.values()];
  }

  #expire(nowMs: number): void {
    const seenBeforeMs = Math.min(this.#lastPass.beganAtMs, nowMs - lingerMs);
    const isUnused = (end: string): boolean =>
      (this.#classes.get(end)?.seenAtMs ?? nowMs) < seenBeforeMs;
    const expired = [...this.#classes].filter(([, { ends }]) => ends.some(isUnused));
    for (const [end] of expired) this.#classes.delete(end);
    // The other end may have more flows.
    if (expired.length > 0) this.#lastPass = { ...this.#lastPass, version: '' };
  }
}

function hopName(route: Route | undefined): string {
  return route ? `${route.hops[0]!.link} ${route.hops[0]!.gateway}` : 'none';
}
