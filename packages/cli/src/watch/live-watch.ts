import { setTimeout as sleep } from 'node:timers/promises';
import { type AdminClient, type NodeEvent, UnreachableError } from '@raftwall/admin-api/client';
import type { Screen } from '../screen.ts';
import type { Terminal } from '../terminal.ts';
import { clusterViewLines } from './cluster-view.ts';
import { type Look, look, type Rates, ratesBetween } from './look.ts';

/** Between two looks at a node on which nothing happens. */
const LOOK_MS = 1000;
/** Between two looks in a storm of events, and between two attempts to reach a node that is away. */
const LOOK_MS_MIN = 200;
/** A node that has not answered for so long is shown as away. */
const ANSWER_MS_MAX = 5000;
/** What rates are taken over, at least: shorter ones jump. */
const RATE_MS_MIN = 900;
/** More than a terminal has lines. */
const EVENTS_KEPT = 200;

/** The cluster on a screen, drawn anew at every change, until the person has had enough; also while the daemon is away for a while. */
export class LiveWatch {
  readonly #client: AdminClient;
  readonly #terminal: Terminal;
  readonly #screen: Screen;
  #last: Look | null = null;
  /** The look that rates are taken from. */
  #before: Look | null = null;
  #rates: Rates | null = null;
  #events: readonly NodeEvent[] = [];
  #lost: string | null = null;
  /** Ends the pause before the next look. */
  #pause = new AbortController();

  /** Ends everything: the person has had enough, or one of the two loops has failed. */
  readonly #ended = new AbortController();
  readonly #over: AbortSignal;

  constructor(screen: Screen, { client, terminal }: { client: AdminClient; terminal: Terminal }) {
    this.#screen = screen;
    this.#client = client;
    this.#terminal = terminal;
    this.#over = AbortSignal.any([terminal.stopped, this.#ended.signal]);
  }

  /** Resolves when the terminal is stopped. @throws {RefusedError} If the daemon lets nobody look. */
  async run(): Promise<void> {
    this.#screen.open();
    try {
      this.#draw();
      await Promise.all([this.#lookAgainAndAgain(), this.#follow()]);
    } finally {
      this.#ended.abort();
      this.#screen.close();
    }
  }

  async #lookAgainAndAgain(): Promise<void> {
    while (!this.#over.aborted) {
      this.#pause = new AbortController();
      await this.#whileReachable(async () => this.#show(await this.#look()));
      await this.#rest(LOOK_MS_MIN, this.#over);
      await this.#rest(LOOK_MS - LOOK_MS_MIN, AbortSignal.any([this.#over, this.#pause.signal]));
    }
  }

  async #look(): Promise<Look> {
    // Node 20 forgets an AbortSignal.timeout that only AbortSignal.any knows.
    const late = new AbortController();
    const timer = setTimeout(() => {
      late.abort(new DOMException('No answer', 'TimeoutError'));
    }, ANSWER_MS_MAX);
    try {
      return await look(this.#client, AbortSignal.any([this.#over, late.signal]));
    } finally {
      clearTimeout(timer);
    }
  }

  #show(now: Look): void {
    this.#lost = null;
    this.#last = now;
    const before = this.#before ?? now;
    if (this.#before === null || now.atMs - before.atMs >= RATE_MS_MIN) {
      this.#rates = ratesBetween(before, now);
      this.#before = now;
    }
    this.#draw();
  }

  /** Events as they happen; where the stream breaks, again from what the node remembers. */
  async #follow(): Promise<void> {
    while (!this.#over.aborted) {
      await this.#whileReachable(() => this.#followOnce());
      await this.#rest(LOOK_MS_MIN, this.#over);
    }
  }

  async #followOnce(): Promise<void> {
    let known: readonly NodeEvent[] = [];
    for await (const event of this.#client.events(this.#over, { recent: EVENTS_KEPT })) {
      known = [...known, event].slice(-EVENTS_KEPT);
      this.#events = known;
      this.#draw();
      this.#pause.abort();
    }
  }

  async #whileReachable(task: () => Promise<void>): Promise<void> {
    try {
      await task();
    } catch (error) {
      if (this.#over.aborted) return;
      if (!(error instanceof UnreachableError)) throw error;
      this.#lost = error.message;
      this.#draw();
    }
  }

  async #rest(ms: number, signal: AbortSignal): Promise<void> {
    await sleep(ms, undefined, { signal }).catch(() => undefined);
  }

  #draw(): void {
    const view = {
      status: this.#last?.status ?? null,
      rates: this.#rates,
      events: this.#events,
      lost: this.#lost,
    };
    this.#screen.draw(clusterViewLines(view, this.#screen.size, this.#terminal));
  }
}
