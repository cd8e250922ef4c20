import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import { ConntrackEntry } from '@raftwall/netlink';
import { fillFlow, type Step } from './flow-plan.ts';
import { type FlowPace, FlowSchedule } from './flow-schedule.ts';
import { KernelWriter } from './kernel-writer.ts';
import type { TrafficAnswer, TrafficRequest, TrafficResult } from './traffic-messages.ts';

/** Process of its own that plays the flows of a load into one kernel. Argument: path of the network namespace. */
const tickMs = 5;
/** Of the schedule in one go: a load that is behind is slower, where it would else come in ever longer runs of one step. */
const strideMsMax = 2 * tickMs;

class TrafficSource {
  readonly #writer: KernelWriter;
  readonly #entry = new ConntrackEntry();
  #schedule: FlowSchedule | null = null;
  /** Of the schedule's own clock, which stands still between `create` and `finish`. */
  #elapsedMs = 0;

  constructor(namespace: string) {
    this.#writer = new KernelWriter(namespace);
  }

  /** Until the last flow is created, and open if it is to stay so; those that are due to close meanwhile are closed. */
  async create(pace: FlowPace): Promise<TrafficResult> {
    const schedule = new FlowSchedule(pace);
    this.#schedule = schedule;
    this.#elapsedMs = 0;
    const refusedBefore = this.#writer.refused;
    const startMs = performance.now();
    await this.#play(() => (pace.isClosing ? schedule.isCreated : schedule.isDone));
    const achievedPerSecond = (1000 * pace.flows) / (performance.now() - startMs);
    return { achievedPerSecond, refused: this.#writer.refused - refusedBefore };
  }

  /** Until every flow has taken its last step. */
  async finish(): Promise<void> {
    await this.#play(() => this.#schedule?.isDone ?? true);
  }

  async #play(isOver: () => boolean): Promise<void> {
    const startMs = performance.now() - this.#elapsedMs;
    while (!isOver()) {
      const dueMs = performance.now() - startMs;
      this.#elapsedMs = Math.min(dueMs, this.#elapsedMs + strideMsMax);
      this.#schedule!.advance(this.#elapsedMs, this.#take);
      this.#writer.flush();
      await (this.#elapsedMs < dueMs ? nextTurn() : sleep(tickMs));
    }
  }

  readonly #take = ({ kind, status, tcpState }: Step, number: number): void => {
    const entry = this.#entry;
    fillFlow(number, entry);
    entry.status = status;
    entry.tcpState = tcpState;
    if (kind === 'create') this.#writer.create(entry);
    else if (kind === 'update') this.#writer.update(entry);
    else this.#writer.delete(entry);
  };
}

const source = new TrafficSource(process.argv[2]!);

async function answerTo(request: TrafficRequest): Promise<TrafficAnswer> {
  if (request.kind === 'create')
    return { kind: 'create', result: await source.create(request.pace) };
  await source.finish();
  return { kind: request.kind };
}

process.on('message', (request: TrafficRequest) => {
  void answerTo(request)
    .catch((error): TrafficAnswer => ({ kind: 'failed', message: String(error) }))
    .then((answer) => process.send!(answer));
});
process.on('disconnect', () => process.exit());
