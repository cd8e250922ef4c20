import { Turns } from '../../base/tasks.ts';
import type { PeerCalls } from '../../cluster/calls/peer-calls.ts';
import { formats, topic } from '../../cluster/calls/topic.ts';
import type { NodeContext } from '../../cluster/log/node-context.ts';
import { FollowedSessions } from './followed-sessions.ts';
import type { CountingKernel, Endpoint, EntryLookup, SessionCounter } from './port.ts';
import { entriesOf, type SessionEntry } from './session-sample.ts';
import { type Reading, reasonOf } from './session-watch.ts';

export interface CounterServiceDependencies extends Pick<NodeContext, 'clock' | 'logger'> {
  readonly calls: PeerCalls;
  readonly kernel: CountingKernel;
  readonly arrival: () => Omit<Reading, 'counts'>;
}

type Request =
  | {
      readonly verb: 'watch';
      readonly keys: readonly string[];
      readonly services: readonly Endpoint[];
    }
  | { readonly verb: 'read'; readonly announces: boolean }
  | { readonly verb: 'end' };

interface Answer extends Partial<Reading> {
  readonly error?: string;
}

interface Lease {
  readonly drill: string;
  readonly counter: SessionCounter;
  readonly lookup: EntryLookup;
  cancelExpiry: () => void;
  sessions: FollowedSessions | null;
}

export const drillCounters = topic<Request & { readonly drill: string }, Answer>(
  'drill',
  formats.json(),
  formats.json(),
);

/** The rules are removed if the move's origin is silent for this long. */
const leaseMs = 60_000;
/** `watch` reads the whole conntrack table. */
const answerMs = { watch: 30_000, read: 2_000, end: 1_000 } as const;

/** Lends this firewall's counter to a move, which another member may be judging. The machine of moves lets only one have it at a time. */
export class CounterService {
  readonly #dependencies: CounterServiceDependencies;
  readonly #turns = new Turns();
  #lease: Lease | null = null;

  constructor(dependencies: CounterServiceDependencies) {
    this.#dependencies = dependencies;
    dependencies.calls.serve(drillCounters, (request) =>
      this.#answer(request).catch((error) => ({ error: reasonOf(error) })),
    );
  }

  /** Asks the service of another member. @throws {Error} With the reason why it does not count. */
  async ask(member: string, drill: string, request: Request): Promise<Answer> {
    const { calls } = this.#dependencies;
    const timeoutMs = answerMs[request.verb];
    const answer = await calls.ask(member, drillCounters, { drill, ...request }, { timeoutMs });
    if (answer === null) throw new Error('it did not answer');
    if (answer.error !== undefined) throw new Error(answer.error);
    return answer;
  }

  /** Takes or renews the lease. Another move's lease is left over from an origin that has died, and ends. */
  use<T>(drill: string, work: (lease: Lease) => Promise<T>): Promise<T> {
    const { clock, kernel } = this.#dependencies;
    return this.#turns.take(async () => {
      if (this.#lease?.drill !== drill) await this.#remove();
      this.#lease ??= {
        drill,
        counter: await kernel.newCounter(),
        lookup: kernel.newLookup(),
        cancelExpiry: () => undefined,
        sessions: null,
      };
      this.#lease.cancelExpiry();
      this.#lease.cancelExpiry = clock.setTimer(leaseMs, () => void this.end(drill));
      return await work(this.#lease);
    });
  }

  watch(
    drill: string,
    entries: readonly (SessionEntry | null)[],
    services: readonly Endpoint[],
  ): Promise<void> {
    return this.use(drill, (lease) => {
      lease.sessions = new FollowedSessions(entries, lease);
      return lease.sessions.start(services);
    });
  }

  read(drill: string): Promise<Reading> {
    if (this.#lease?.drill !== drill) return Promise.reject(new Error('its counters were removed'));
    return this.use(drill, async ({ sessions }) => {
      if (sessions === null) throw new Error('its counters were removed');
      return { counts: await sessions.read(), ...this.#dependencies.arrival() };
    });
  }

  /** @param drill default: any */
  end(drill?: string): Promise<void> {
    return this.#turns.take(async () => {
      if (drill === undefined || drill === this.#lease?.drill) await this.#remove();
    });
  }

  async #remove(): Promise<void> {
    const lease = this.#lease;
    if (lease === null) return;
    this.#lease = null;
    lease.cancelExpiry();
    await lease.lookup.stop();
    await lease.counter.remove().catch((error) => {
      const message = `Could not remove the counters of a move: ${reasonOf(error)}`;
      this.#dependencies.logger.warn({}, message);
    });
  }

  async #answer(request: Request & { readonly drill: string }): Promise<Answer> {
    switch (request.verb) {
      case 'watch':
        await this.watch(
          request.drill,
          await entriesOf(request.keys, this.#dependencies.kernel.scan),
          request.services,
        );
        return {};
      case 'read':
        if (request.announces) this.#dependencies.kernel.announce();
        return await this.read(request.drill);
      case 'end':
        await this.end(request.drill);
        return {};
      default:
        return { error: 'it does not know the request' };
    }
  }
}
