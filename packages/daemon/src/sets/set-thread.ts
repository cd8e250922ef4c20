import { setTimeout as delay } from 'node:timers/promises';
import { Worker } from 'node:worker_threads';
import type { SetBatch } from '@raftwall/replicator/sets';
import type { SetReport } from '../health/sets/set-report.ts';
import { messageOf } from '../runtime/failure-text.ts';
import { withThreadName } from '../runtime/process-name.ts';
import type { FromSetThread, SetCounts, SetThreadOptions, ToSetThread } from './set-messages.ts';

/** A transaction waits while another program loads its ruleset. */
const blockedMsMax = 2_000;

/** The main thread's handle of the sets' thread. Dumps and transactions block for too long for Raft and for the flows. */
export class SetThread {
  reports: readonly SetReport[] = [];
  /** Why the thread has exited. */
  error: string | null = null;
  readonly #worker: Worker;
  readonly #exited: Promise<unknown>;
  /** The log indexes that the thread has yet to report. */
  #unreported: number[] = [];
  #hasQuorum = true;
  #onVerified: (counts: readonly SetCounts[]) => void = () => undefined;
  #verifying: Promise<readonly SetCounts[] | null> | null = null;

  constructor(
    options: SetThreadOptions,
    onBatch: (batch: SetBatch) => void,
    warn: (message: string) => void,
  ) {
    const script = new URL('./set-worker.js', import.meta.url);
    // The systemd unit lowers its priority by this name, as soon as the node is up.
    this.#worker = withThreadName(
      'raftwall-sets',
      (name) => new Worker(script, { name, workerData: options, execArgv: [] }),
    );
    this.#worker.on('error', (error) => {
      this.error = messageOf(error);
    });
    this.#exited = new Promise((resolve) => this.#worker.once('exit', resolve));
    this.#worker.on('message', (it: FromSetThread) => {
      if (it.kind === 'propose') onBatch(it.batch);
      else if (it.kind === 'warning') warn(it.message);
      else if (it.kind === 'verified') this.#onVerified(it.counts);
      else
        [this.reports, this.#unreported] = [
          it.reports,
          this.#unreported.filter((index) => index > it.index),
        ];
    });
  }

  /** The number of batches that wait for the thread. */
  get backlog(): number {
    return this.#unreported.length;
  }

  post(message: ToSetThread): void {
    if ('index' in message) this.#unreported.push(message.index);
    this.#worker.postMessage(message);
  }

  setQuorum(hasQuorum: boolean): void {
    if (hasQuorum !== this.#hasQuorum) this.post({ kind: 'quorum', hasQuorum });
    this.#hasQuorum = hasQuorum;
  }

  /** @returns null if the thread does not answer */
  verify(timeoutMs: number): Promise<readonly SetCounts[] | null> {
    this.#verifying ??= new Promise<readonly SetCounts[] | null>((resolve) => {
      this.#onVerified = resolve;
      this.post({ kind: 'verify', timeoutMs });
      setTimeout(resolve, timeoutMs + blockedMsMax, null).unref();
    }).finally(() => {
      this.#verifying = null;
    });
    return this.#verifying;
  }

  async stop(): Promise<void> {
    this.post({ kind: 'stop' });
    await Promise.race([this.#exited, delay(blockedMsMax, null, { ref: false })]);
    this.#worker.unref();
  }
}
