import { Cluster } from '../cluster.ts';
import { conntrackView } from '../conntrack-view.ts';
import { CommandFailedError, LabError } from '../errors.ts';
import { type Fault, OUTAGE_MS, type VictimRole } from '../faults/fault.ts';
import type { Firewall } from '../firewall.ts';
import { seedFlows } from '../flow-seeder.ts';
import type { VrrpMode } from '../raftwall-daemon.ts';
import { tableDifferences } from '../table-agreement.ts';
import { Timeline } from '../timeline.ts';
import { waitFor } from '../wait.ts';
import {
  CellTraffic,
  everyReplicationMode,
  isComparable,
  type TrafficResult,
} from './cell-traffic.ts';
import { WriterWatch } from './writers.ts';

/** One fault, in one mode, at a firewall in one role. */
export interface CellOptions {
  readonly fault: Fault;
  readonly mode: VrrpMode;
  readonly role: VictimRole;
  /** Default 10,000. */
  readonly outageMs?: number;
  /** Whether the new connections use all replication modes, or only `async`. Default: all, where none of them may be lost. */
  readonly usesEveryMode?: boolean;
  /** Default: a new one, silent. */
  readonly timeline?: Timeline;
}

/** What came of it. */
export interface CellResult extends TrafficResult {
  readonly fault: string;
  readonly mode: VrrpMode;
  readonly role: VictimRole;
  /** The same fault with conntrackd, if it was measured. */
  readonly control?: TrafficResult;
  /** From the end of the fault until all members were ready, in milliseconds; null: they were not. */
  readonly readyAfterMs: number | null;
  /** Flows that the active kernel had before the fault and lacks after it. */
  readonly flowsLost: number;
  /** Whether all kernels and tables were equal afterwards. */
  readonly equalTables: boolean;
  /** Packets that rule 5 has logged since the fault, on the firewalls that did not boot meanwhile. */
  readonly invalidPackets: number;
  /** Epochs that more than one node has held, by any member's word at any time. */
  readonly writerConflicts: readonly string[];
  /** What kept the cluster from recovering, in words, or null. */
  readonly error: string | null;
}

export const SEEDED_FLOWS = 1000;
/** The source of the flows that are seeded. */
const SEEDED_SOURCE = '10.50.0.1';
const READY_SECONDS = 60;

/** @returns what is wrong with a result, one sentence each; empty when all is well */
export function shortcomings(result: CellResult): readonly string[] {
  const lost = result.sessions - result.survived;
  return [
    ...(lost > 0 ? [`${lost} sessions were lost`] : []),
    ...result.newConnections.violations,
    ...(result.flowsLost > 0 ? [`${result.flowsLost} flows were lost`] : []),
    ...(result.equalTables ? [] : ['the tables differ']),
    ...result.writerConflicts,
    ...(result.error === null ? [] : [result.error]),
  ];
}

export function mustLoseNothing({ fault, mode }: Pick<CellOptions, 'fault' | 'mode'>): boolean {
  return fault.isOwnPart === true && mode !== 'strict';
}

function usesEveryMode(options: CellOptions): boolean {
  return options.usesEveryMode ?? mustLoseNothing(options);
}

/** Lets one fault happen to a cluster of its own, with sessions, and measures what comes of it. */
export function measureCell(options: CellOptions): Promise<CellResult> {
  const { fault, mode, timeline = new Timeline() } = options;
  const modes = usesEveryMode(options) ? everyReplicationMode : {};
  return Cluster.use({ ...fault.cluster, ...modes, mode, timeline }, async (cluster) => {
    await fault.prepare?.(cluster);
    await cluster.start();
    const result = await measureFault(cluster, options);
    if (shortcomings(result).length > 0) cluster.keepLogs();
    return result;
  });
}

/** The same on a running cluster, which must have what the fault needs, `everyReplicationMode`, and no flows of an earlier measurement. */
export async function measureFault(cluster: Cluster, options: CellOptions): Promise<CellResult> {
  const writers = new WriterWatch(cluster);
  try {
    return await new Measurement(cluster, writers, options).run();
  } finally {
    await writers.stop();
  }
}

class Measurement {
  readonly #cluster: Cluster;
  readonly #writers: WriterWatch;
  readonly #options: CellOptions;
  #error: string | null = null;

  constructor(cluster: Cluster, writers: WriterWatch, options: CellOptions) {
    this.#cluster = cluster;
    this.#writers = writers;
    this.#options = options;
  }

  async run(): Promise<CellResult> {
    const { fault, mode, role, outageMs = OUTAGE_MS } = this.#options;
    const cluster = this.#cluster;
    const traffic = await CellTraffic.open(cluster);
    const { namespace } = await cluster.waitActive();
    await seedFlows(namespace, { count: SEEDED_FLOWS, directory: cluster.directory });
    await this.#waitAgreement();
    const before = await flowsOf(await cluster.waitActive());
    await traffic.keepOpening(usesEveryMode(this.#options));
    // Only now: on a busy machine the addresses may have moved meanwhile.
    const holder = await cluster.waitActive();
    const invalidBefore = await cluster.invalidPackets();

    const victim = role === 'active' ? holder : cluster.firewalls.find((it) => it !== holder)!;
    cluster.timeline.note(`${victim.id} (${role}) ${fault.title}`, 'fault');
    const mend = await traffic.suffer(() => fault.inject({ cluster, victim, outageMs }));
    const mended = this.#try('the fault could not be ended', mend);
    const readyAfterMs = await mended.then(() => this.#timeUntilReady());
    await traffic.settle();
    const equalTables = await this.#areTablesEqual();
    const outcome = await traffic.result(mustLoseNothing(this.#options));
    const after = await this.#flowsAfter();
    const result = {
      ...{ fault: fault.name, mode, role },
      ...outcome,
      readyAfterMs,
      flowsLost: before.filter((flow) => !after.has(flow)).length,
      equalTables,
      invalidPackets: Math.max(0, (await cluster.invalidPackets()) - invalidBefore),
      writerConflicts: await this.#writers.conflicts(),
      error: this.#error,
    };
    await traffic.close();
    return result;
  }

  async #timeUntilReady(): Promise<number | null> {
    const begin = performance.now();
    const recovered = await this.#try('the cluster did not recover', async () => {
      await this.#cluster.waitReady(READY_SECONDS);
      await this.#cluster.waitActive();
    });
    return recovered ? Math.round(performance.now() - begin) : null;
  }

  /** What the active kernel has in the end; while the addresses move, nobody is active for a moment. */
  async #flowsAfter(): Promise<ReadonlySet<string>> {
    const flows = new Set<string>();
    await this.#try('nobody is active', async () => {
      for (const flow of await flowsOf(await this.#cluster.waitActive())) flows.add(flow);
    });
    return flows;
  }

  #areTablesEqual(): Promise<boolean> {
    return this.#try('the tables differ', async () => {
      await this.#waitAgreement();
      const asked = this.#cluster.powered[0]!;
      await waitFor('raftwall verify says equal', () => verifyEqual(asked), { intervalMs: 500 });
    });
  }

  #waitAgreement(): Promise<boolean> {
    return waitFor<boolean>(
      'the kernels agree',
      async () => {
        const found = (await tableDifferences(this.#cluster)).filter(isComparable);
        found.push(...(await tableDifferences(this.#cluster, SEEDED_SOURCE)));
        if (found.length === 0) return true;
        throw new Error(`${found.length} differences:\n${found.slice(0, 6).join('\n')}`);
      },
      { intervalMs: 200 },
    );
  }

  /** The first thing that goes wrong is what the table says; the rest is measured all the same. */
  async #try(what: string, step: () => Promise<unknown>): Promise<boolean> {
    try {
      await step();
      return true;
    } catch (error) {
      this.#error ??= `${what}: ${error instanceof Error ? error.message : String(error)}`;
      return false;
    }
  }
}

/** @throws {LabError} With what the command has printed, when it finds differences. */
async function verifyEqual({ id, raftwall }: Firewall): Promise<string> {
  try {
    return await raftwall.command(['verify']);
  } catch (error) {
    if (!(error instanceof CommandFailedError)) throw error;
    throw new LabError('LAB_COMMAND_FAILED', `verify at ${id}: ${error.stdout}`);
  }
}

async function flowsOf({ namespace }: Firewall): Promise<string[]> {
  const [sessions, seeded] = await Promise.all([
    conntrackView(namespace),
    conntrackView(namespace, { source: SEEDED_SOURCE }),
  ]);
  return [...sessions, ...seeded];
}
