import { type Profiler, Session } from 'node:inspector/promises';

const sampleUs = 500;

/** Parts of a path in the program, and the stage to which the time in them counts; the first that fits. */
const stages: readonly (readonly [part: string, stage: string])[] = [
  // Beginning and ending a profile is no work of the node's.
  ['/bench/dist/pipeline/profile', 'idle'],
  ['/bench/', 'load'],
  ['/netlink/', 'ctnetlink codec'],
  ['/replicator/dist/capture/', 'capture'],
  ['/replicator/dist/event-dispatch', 'capture'],
  ['/replicator/dist/inject/', 'injection'],
  ['/replicator/', 'replicator'],
  ['/flow-table/dist/digest/', 'digest'],
  ['/flow-table/dist/checkpoint/', 'checkpoint'],
  ['classic-level/', 'checkpoint'],
  ['abstract-level/', 'checkpoint'],
  ['/flow-table/dist/codec/', 'operation codec'],
  ['/flow-table/', 'table'],
  ['/raft-ts/dist/storage/', 'log'],
  ['/raft-ts/dist/transport/', 'transport'],
  ['/raft-ts/', 'raft'],
];

function stageOfPath(path: string): string | null {
  return stages.find(([part]) => path.includes(part))?.[1] ?? null;
}

/**
 * Stages of a profile's nodes: a function that is none of the program's counts to whoever called it, what nobody of it
 * called is the loop's.
 */
function stagesOfNodes(nodes: readonly Profiler.ProfileNode[]): ReadonlyMap<number, string> {
  const found = new Map<number, string>();
  const children = new Map(nodes.map(({ id, children: ids }) => [id, ids ?? []]));
  const byId = new Map(nodes.map((node) => [node.id, node]));
  const visit = (id: number, callers: string): void => {
    const { functionName, url } = byId.get(id)!.callFrame;
    const special = functionName === '(idle)' ? 'idle' : null;
    const collector = functionName === '(garbage collector)' ? 'garbage collector' : null;
    const stage = special ?? collector ?? stageOfPath(url) ?? callers;
    found.set(id, stage);
    for (const child of children.get(id)!) visit(child, stage);
  };
  visit(nodes[0]!.id, 'loop');
  return found;
}

/** Microseconds of wall time by stage, without those in which nothing was done. */
function stageUsOf(profile: Profiler.Profile): Record<string, number> {
  const stageOf = stagesOfNodes(profile.nodes);
  const sums: Record<string, number> = {};
  for (const [i, id] of (profile.samples ?? []).entries()) {
    const stage = stageOf.get(id)!;
    if (stage === 'idle') continue;
    sums[stage] = (sums[stage] ?? 0) + profile.timeDeltas![i]!;
  }
  return sums;
}

/** Samples what the main thread does, from `start` on. */
export class StageProfile {
  readonly #session = new Session();

  async start(): Promise<void> {
    this.#session.connect();
    await this.#session.post('Profiler.enable');
    await this.#session.post('Profiler.setSamplingInterval', { interval: sampleUs });
    await this.#session.post('Profiler.start');
  }

  /** Shares of the stages in what the thread did, together 1. */
  async stop(): Promise<Record<string, number>> {
    const { profile } = await this.#session.post('Profiler.stop');
    this.#session.disconnect();
    const sums = stageUsOf(profile);
    const total = Object.values(sums).reduce((sum, us) => sum + us, 0);
    return Object.fromEntries(Object.entries(sums).map(([stage, us]) => [stage, us / total]));
  }
}
