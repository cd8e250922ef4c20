import { readFileSync } from 'node:fs';
import { monitorEventLoopDelay } from 'node:perf_hooks';
import type { LatencySummary } from '../load/latency.ts';
import { Load } from './load.ts';
import { openMember, type PipelineMember, raiseFlowLimit } from './member-parts.ts';
import type {
  Focus,
  PipelineAnswer,
  PipelineRequest,
  PipelineSetting,
  PipelineStanding,
  TurnOver,
  Usage,
} from './messages.ts';
import { StageProfile } from './profile.ts';

/** Nanoseconds of CPU that a thread has used (proc_pid_schedstat(5), first field). */
function threadUs(): number {
  return (
    Number(readFileSync(`/proc/self/task/${process.pid}/schedstat`, 'utf8').split(' ')[0]) / 1000
  );
}

function processUs(): number {
  const { user, system } = process.cpuUsage();
  return user + system;
}

/** The loop's delay is seen longer by up to this. Each look wakes the process: fine ones would add to the CPU that is measured. */
const delayResolutionMs: Readonly<Record<Focus, number>> = { cpu: 5, stages: 5, delay: 1 };

/** Measures what this process uses. */
class Meter {
  #delay = monitorEventLoopDelay();
  #profile: StageProfile | null = null;
  #mainUs = 0;
  #cpuUs = 0;

  async begin(focus: Focus): Promise<void> {
    this.#profile = focus === 'stages' ? new StageProfile() : null;
    await this.#profile?.start();
    this.#delay = monitorEventLoopDelay({ resolution: delayResolutionMs[focus] });
    this.#delay.enable();
    this.#mainUs = threadUs();
    this.#cpuUs = processUs();
  }

  async end(): Promise<Usage> {
    const cpuUs = processUs() - this.#cpuUs;
    const mainUs = threadUs() - this.#mainUs;
    this.#delay.disable();
    const shares = (await this.#profile?.stop()) ?? null;
    const stageUs =
      shares &&
      Object.fromEntries(Object.entries(shares).map(([name, part]) => [name, part * mainUs]));
    const [p50Ms, p999Ms] = [50, 99.9].map((percent) => this.#delay.percentile(percent) / 1e6);
    const loopDelay = { p50Ms: p50Ms!, p999Ms: p999Ms!, maxMs: this.#delay.max / 1e6 };
    return { cpuUs, mainUs, stageUs, loopDelay };
  }
}

function standingOf({ replicator, raft, table }: PipelineMember): PipelineStanding {
  const { appliedIndex } = raft.status();
  const { applier, parts } = replicator.first;
  return {
    isActive: parts.capture.running,
    appliedIndex,
    isLevel: applier.kernelIndex === appliedIndex,
    flows: table.size,
    digest: table.digest().records,
    // Two indexes of the same size, four bytes a place.
    indexPlaces: table.usage().indexBytes / 8,
  };
}

function send(answer: PipelineAnswer): void {
  process.send!(answer);
}

function fail(error: unknown): void {
  send({ kind: 'failed', message: error instanceof Error ? error.stack! : String(error) });
}

process.on('disconnect', () => process.exit());
const member = await openMember(JSON.parse(process.argv[2]!) as PipelineSetting, fail);
const load = new Load(member);
const meter = new Meter();

async function turnOver(flows: TurnOver): Promise<LatencySummary> {
  let isOver = false;
  const commit = load.run(flows).finally(() => {
    isOver = true;
  });
  while (flows.isBesideSnapshots && !isOver) await member.raft.snapshot();
  return commit;
}

async function answer(request: PipelineRequest): Promise<PipelineAnswer> {
  switch (request.kind) {
    case 'standing':
      return { kind: 'standing', ...standingOf(member) };
    case 'raise-limit':
      await raiseFlowLimit(member);
      return { kind: 'raise-limit' };
    case 'turn-over':
      return { kind: 'turn-over', commit: await turnOver(request.load) };
    case 'begin':
      await meter.begin(request.focus);
      return { kind: 'begin' };
    case 'end':
      return { kind: 'end', ...(await meter.end()) };
  }
}

process.on('message', (request: PipelineRequest) => {
  void answer(request).then(send, fail);
});
