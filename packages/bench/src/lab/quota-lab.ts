import { setTimeout as sleep } from 'node:timers/promises';
import { isRaftwall, type Options, type Side } from '../benchmark.ts';
import type { ArrivalsAnswer, ArrivalsRequest } from '../load/arrivals-process.ts';
import { AskedProcess } from '../load/asked-process.ts';
import { delayMsMax, type MeasuredStep } from '../load/capacity-search.ts';
import type { Lifetime, SentStep } from '../load/packet-plan.ts';
import { type Arrival, cacheDelaysMs, kernelDelaysMs } from '../load/session-delays.ts';
import { CpuQuota, periodMs } from './cpu-quota.ts';
import { withSteadyExpiry } from './expiry.ts';
import { type Lab, namespaceOf } from './lab.ts';
import { setNormalPolicy } from './launcher.ts';
import { type PacketSource, preferSource, shortTimeWait, usePacketLab } from './packet-lab.ts';

export interface Load {
  readonly lifetime: Lifetime;
  readonly rate: number;
  readonly seconds: number;
  /** The kernel alone collects the expired entries, because the benchmark's dumps would add to the delay. */
  readonly leavesExpiry?: boolean;
}

export const sessionsPerSecond = 400;
const coreShare = 1 / 3;
const warmUpRate = 4_000;
/** V8 compiles for about this long. The benchmark `burst` shows a cold daemon. */
export const warmUpSeconds = 15;
/** Sessions that take longer have an infinite delay. */
export const backlogMsMax = 5_000;

/** A pair whose daemons have a third of a core each. */
export class QuotaLab {
  readonly #side: Side;
  readonly #lab: Lab;
  readonly #source: PacketSource;
  readonly #watcher: AskedProcess<ArrivalsRequest, ArrivalsAnswer>;
  readonly #quotas: CpuQuota[] = [];
  #leavesExpiry = false;
  #synsSent = 0;
  /** As in `cacheDelaysMs`. In an overload, conntrackd loses events. */
  #missed = 0;

  private constructor(side: Side, lab: Lab, source: PacketSource) {
    const standby = lab.standbys[0]!;
    this.#side = side;
    this.#lab = lab;
    this.#source = source;
    this.#watcher = new AskedProcess(
      'arrivals-process.js',
      side === 'cache'
        ? ['cache', lab.conntrackdOf(standby).controlSocket]
        : ['kernel', namespaceOf(standby)],
    );
  }

  /** Starts one for `work`, with warm daemons, and removes it afterwards. */
  static use<Value>(
    side: Side,
    options: Options,
    work: (lab: QuotaLab) => Promise<Value>,
  ): Promise<Value> {
    const cluster = { firewalls: 2, sysctls: shortTimeWait };
    return usePacketLab(side, { ...options, cluster }, (lab, source) => {
      const limited = new QuotaLab(side, lab, source);
      const isPaused = (): boolean => limited.#leavesExpiry;
      return withSteadyExpiry(namespaceOf(lab.active), isPaused, async () => {
        try {
          await limited.#prepare(options['warm-up'] ?? (isRaftwall(side) ? warmUpSeconds : 1));
          const value = await work(limited);
          if ((await lab.active.invalidCounters()).forward > 0)
            throw new Error('The firewall has dropped packets of the load.');
          return value;
        } finally {
          for (const it of limited.#quotas) it.remove();
          await limited.#watcher.end();
        }
      });
    });
  }

  /** Sends the load, and waits until the standby has caught up. `--threads` and `--profile` cover the load. */
  async measure(load: Load): Promise<MeasuredStep> {
    if (this.#side === 'cache') await this.#countMissed();
    const before = this.#throttledMs();
    const { value } = await this.#lab.observe(
      `capacity-${load.lifetime}-${load.rate}`,
      async () => {
        const sent = await this.send(load);
        return { ...sent, throttledMs: this.#throttledMs().map((it, at) => it - before[at]!) };
      },
    );
    const delaysMs = await this.#awaitSessions(value.sessions);
    if (delaysMs.some((it) => it > delayMsMax)) await this.#awaitCalm();
    this.#lab.assertNoFailover();
    return { ...value, seconds: load.seconds, delaysMs };
  }

  async send({ lifetime, rate, seconds, leavesExpiry = false }: Load): Promise<SentStep> {
    this.#leavesExpiry = leavesExpiry;
    const request = { lifetime, connectionsPerSecond: rate, sessionsPerSecond, seconds };
    const sent = await this.#source.ask<'step'>({ kind: 'step', ...request });
    this.#synsSent += sent.opened + sent.sessions.length;
    return sent;
  }

  /** Call it between two steps, when the cache has caught up. */
  async #countMissed(): Promise<void> {
    await sleep(periodMs);
    const last = (await this.#watcher.ask({ kind: 'take' })).arrivals.at(-1);
    if (last !== undefined) this.#missed = this.#synsSent - last.number;
  }

  async #prepare(seconds: number): Promise<void> {
    const { pids } = this.#lab;
    preferSource(this.#source, this.#lab, this.#side);
    if (!isRaftwall(this.#side)) for (const pid of pids) setNormalPolicy(pid);
    // It is watching when it answers.
    await this.#watcher.ask({ kind: 'take' });
    const sent = await this.send({ lifetime: 'short', rate: warmUpRate, seconds });
    if ((await this.#awaitSessions(sent.sessions)).includes(Infinity))
      throw new Error('The standby lacks sessions of the warm-up.');
    for (const pid of pids) this.#quotas.push(new CpuQuota(pid, coreShare));
    await this.#awaitCalm();
  }

  async #awaitSessions(sessions: SentStep['sessions']): Promise<number[]> {
    const delaysOf: typeof cacheDelaysMs = this.#side === 'cache' ? cacheDelaysMs : kernelDelaysMs;
    const deadlineMs = performance.now() + backlogMsMax;
    for (let arrivals: readonly Arrival[] = []; ; await sleep(50)) {
      arrivals = arrivals.concat((await this.#watcher.ask({ kind: 'take' })).arrivals);
      const delaysMs = delaysOf(sessions, arrivals, this.#missed);
      if (!delaysMs.includes(Infinity) || performance.now() > deadlineMs) return delaysMs;
    }
  }

  /** Sessions can overtake other work. That is done when the quota stops no daemon for a while. */
  async #awaitCalm(): Promise<void> {
    for (const deadlineMs = performance.now() + backlogMsMax; performance.now() < deadlineMs; ) {
      const before = this.#throttledMs();
      await sleep(2 * periodMs);
      if (this.#throttledMs().every((it, at) => it === before[at])) return;
    }
  }

  #throttledMs(): number[] {
    return this.#quotas.map((it) => it.throttledMs);
  }
}
