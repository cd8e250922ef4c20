import { formats, type PeerCalls, type Topic, Turns } from '@raftwall/replicator';
import type { EntryLookup } from '../../kernel/entry-lookup.ts';
import { messageOf } from '../../runtime/failure-text.ts';
import type { Logger } from '../../runtime/logger.ts';
import { FollowedSessions } from './followed-sessions.ts';
import type { SessionCounter } from './session-counter.ts';
import type { SessionCounts } from './session-history.ts';
import { type EntryScan, entriesOf, type SessionEntry } from './session-sample.ts';

export interface CounterServiceDependencies {
  readonly calls: PeerCalls;
  readonly logger: Pick<Logger, 'warn'>;
  readonly newCounter: () => Promise<SessionCounter>;
  readonly newLookup: () => EntryLookup;
  readonly scan: EntryScan;
}

type Request =
  | { readonly verb: 'watch'; readonly keys: readonly string[] }
  | { readonly verb: 'read' | 'end' };

interface Answer {
  /** In the order of the keys. */
  readonly counts?: readonly SessionCounts[];
  readonly error?: string;
}

interface Lease {
  readonly drill: string;
  readonly counter: SessionCounter;
  readonly lookup: EntryLookup;
  readonly timer: NodeJS.Timeout;
  sessions: FollowedSessions | null;
}

export const drillCounters: Topic<Request & { readonly drill: string }, Answer> = {
  name: 'drill',
  request: formats.json(),
  answer: formats.json(),
};

/** The rules are removed if the drill's node is silent for this long. */
const leaseMs = 60_000;
/** `watch` reads the whole conntrack table. */
const answerMs = { watch: 30_000, read: 2_000, end: 1_000 } as const;

/** Lends this firewall's counter to one drill at a time, which may run on another member. */
export class CounterService {
  readonly #dependencies: CounterServiceDependencies;
  readonly #turns = new Turns();
  #lease: Lease | null = null;

  constructor(dependencies: CounterServiceDependencies) {
    this.#dependencies = dependencies;
    dependencies.calls.serve(drillCounters, (request) =>
      this.#answer(request).catch((error) => ({ error: messageOf(error) })),
    );
  }

  /** Asks the service of another member. @throws {Error} With the reason why it does not count. */
  async ask(member: string, drill: string, request: Request): Promise<readonly SessionCounts[]> {
    const { calls } = this.#dependencies;
    const timeoutMs = answerMs[request.verb];
    const answer = await calls.ask(member, drillCounters, { drill, ...request }, { timeoutMs });
    if (answer === null) throw new Error('it did not answer');
    const { counts = [], error } = answer;
    if (error !== undefined) throw new Error(error);
    return counts;
  }

  /** Takes or renews the lease. @throws {Error} If another drill has it. */
  use<T>(drill: string, work: (lease: Lease) => Promise<T>): Promise<T> {
    return this.#turns.take(async () => {
      this.#lease ??= {
        drill,
        counter: await this.#dependencies.newCounter(),
        lookup: this.#dependencies.newLookup(),
        timer: setTimeout(() => void this.end(drill), leaseMs).unref(),
        sessions: null,
      };
      if (this.#lease.drill !== drill) throw new Error('another drill is running there');
      this.#lease.timer.refresh();
      return await work(this.#lease);
    });
  }

  watch(drill: string, entries: readonly (SessionEntry | null)[]): Promise<void> {
    return this.use(drill, (lease) => {
      lease.sessions = new FollowedSessions(entries, lease);
      return lease.sessions.start();
    });
  }

  /** @returns the counts in the order of the entries */
  read(drill: string): Promise<readonly SessionCounts[]> {
    return this.use(drill, async ({ sessions }) => {
      if (sessions === null) throw new Error('its counters were removed');
      return await sessions.read();
    });
  }

  /** @param drill default: any */
  end(drill?: string): Promise<void> {
    return this.#turns.take(async () => {
      const lease = this.#lease;
      if (lease === null || (drill ?? lease.drill) !== lease.drill) return;
      this.#lease = null;
      clearTimeout(lease.timer);
      await lease.lookup.stop();
      await lease.counter.remove().catch((error) => {
        this.#dependencies.logger.warn(`Could not remove a drill's counters: ${messageOf(error)}`);
      });
    });
  }

  async #answer(request: Request & { readonly drill: string }): Promise<Answer> {
    switch (request.verb) {
      case 'watch':
        await this.watch(request.drill, await entriesOf(request.keys, this.#dependencies.scan));
        return {};
      case 'read':
        return { counts: await this.read(request.drill) };
      case 'end':
        await this.end(request.drill);
        return {};
      default:
        return { error: 'it does not know the request' };
    }
  }
}
