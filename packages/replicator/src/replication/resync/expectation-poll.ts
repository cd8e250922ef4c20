import { Alarm } from '../../base/tasks.ts';
import type { NodeContext } from '../../cluster/log/node-context.ts';

const pauseMsMin = 20;
const pauseMsMax = 1_000;
/**
 * The pause between two polls grows with the last poll's duration times this factor. It is also at least the time since the last `request`
 * divided by this factor, up to `pauseMsMax`.
 */
const pauseFactor = 10;

/**
 * Schedules dumps of the kernel's expectations, to find changes that cause no event. For example, a SIP REGISTER makes an inactive
 * expectation, and the registrar's answer activates it without an event. So a requested poll is repeated while an expectation is inactive.
 */
export class ExpectationPoll {
  readonly #dependencies: Pick<NodeContext, 'clock' | 'logger'>;
  readonly #poll: () => Promise<boolean>;
  readonly #alarm: Alarm;
  #requestedAtMs = 0;
  #pauseMs = pauseMsMin;
  #isDue = false;
  #running: Promise<void> | null = null;

  /** @param poll resolves with whether an expectation is still inactive */
  constructor(dependencies: Pick<NodeContext, 'clock' | 'logger'>, poll: () => Promise<boolean>) {
    this.#dependencies = dependencies;
    this.#poll = poll;
    this.#alarm = new Alarm(dependencies.clock, () => void this.#start());
  }

  request(): void {
    this.#requestedAtMs = this.#dependencies.clock.nowMs();
    this.#isDue = true;
    if (this.#running === null) this.#alarm.set(this.#requestedAtMs + this.#pauseMs);
  }

  /** Runs a due poll at once. Resolves when the expectations that the kernel has activated so far are reported. */
  async flush(): Promise<void> {
    await this.#running;
    await this.#start();
  }

  stop(): void {
    this.#alarm.stop();
  }

  #start(): Promise<void> | null {
    if (this.#isDue) this.#running ??= this.#run();
    return this.#running;
  }

  async #run(): Promise<void> {
    const { clock, logger } = this.#dependencies;
    const startMs = clock.nowMs();
    this.#isDue = false;
    const isWaiting = await this.#poll().catch((error) => {
      logger.warn({ err: error }, 'Could not read the expectations; the next resync tries again');
      return false;
    });
    const nowMs = clock.nowMs();
    this.#running = null;
    this.#isDue ||= isWaiting;
    this.#pauseMs = Math.min(pauseMsMax, pauseMsMin + pauseFactor * (nowMs - startMs));
    const backOffMs = Math.min(pauseMsMax, (nowMs - this.#requestedAtMs) / pauseFactor);
    if (this.#isDue) this.#alarm.set(nowMs + Math.max(this.#pauseMs, backOffMs));
  }
}
