import { reportBrokenInvariant } from '../../base/invariant.ts';
import type { ReplicatorOptions } from '../../base/options.ts';
import { isWitness } from '../../cluster/log/cluster-state.ts';
import type { BatchCommand } from '../../cluster/log/command.ts';
import type { DataNews } from '../../replication/data-thread/client.ts';
import type { DataSettings } from '../../replication/data-thread/messages/channel.ts';
import { memberNumberOf } from '../../replication/data-thread/records/generation-clock.ts';
import type { FirewallContext } from '../group/group-parts.ts';
import type { TrafficGroup } from '../group/traffic-group.ts';
import type { EventDispatch } from './event-dispatch.ts';
import { Successors } from './successors.ts';

/** Keeps a firewall's data thread informed of the cluster, and carries its messages where it has no link of its own. */
export class DataThreadLink {
  /** Whether packets have changed a flow here that another node has yet to commit. */
  hasUnreported = false;
  /** Whether a ready standby that is connected gets new flows from the log alone. */
  needsLog = true;
  /** No standby forwards, and all that are ready take closes and marks directly. So none waits for the log. */
  commitsRarely = false;
  readonly #options: ReplicatorOptions;
  readonly #context: FirewallContext;
  readonly #groups: readonly TrafficGroup[];
  readonly #successors: Successors;
  /** The members that were sent the last message for them. */
  readonly #reached = new Set<string>();
  #published = '';
  #index = 0;
  #isRunning = false;

  constructor(
    options: ReplicatorOptions,
    context: FirewallContext,
    groups: readonly TrafficGroup[],
  ) {
    this.#options = options;
    this.#context = context;
    this.#groups = groups;
    this.#successors = new Successors(context, groups);
  }

  async start(events: EventDispatch): Promise<void> {
    const { dataThread, appliedIndex } = this.#context;
    this.#isRunning = true;
    await dataThread.start(
      { kind: 'start', options: this.#options, index: appliedIndex() },
      (news) => this.#onNews(news, events),
    );
  }

  stop(): void {
    this.#isRunning = false;
    this.#context.dataThread.post({ kind: 'stop' });
  }

  /** Call it before the batch's rows are written to the kernel. */
  onBatch({ operations, generations, revoked, closed }: BatchCommand, index: number): void {
    this.#index = index;
    // They are views on the log's buffer, all of which a thread would get.
    const copies = {
      operations: new Uint8Array(operations),
      generations: generations && new Uint8Array(generations),
      revoked: revoked && new Uint8Array(revoked),
      closed: closed && new Uint8Array(closed),
    };
    this.#context.dataThread.post({ kind: 'commit', index, ...copies });
  }

  onApplied(index: number): void {
    if (index !== this.#index) this.#context.dataThread.post({ kind: 'commit', index });
  }

  /** Sends the settings if they have changed. */
  publish(): void {
    if (!this.#isRunning) return;
    const settings = this.#settings();
    const text = JSON.stringify(settings);
    if (text === this.#published) return;
    this.#published = text;
    this.needsLog = settings.needsLog;
    this.commitsRarely = settings.commitsRarely;
    this.#context.dataThread.post({ kind: 'settings', settings });
  }

  #settings(): Required<DataSettings> {
    const { state, consensus } = this.#context;
    const { node } = this.#options;
    const { members, quorum } = consensus.status();
    const firewalls = state.members().filter((it) => !isWitness(it));
    const others = firewalls.filter(({ id }) => id !== node);
    const connected = others.filter(
      ({ id }) => consensus.isGuest || members.some((it) => it.id === id && it.connected),
    );
    const isRouted =
      this.#options.replication?.asymmetric ||
      this.#context.steering() !== null ||
      this.#groups.some(({ parts }) => parts.forwarders.isShared);
    const peers = connected.map(({ id }) => id);
    const standbys = this.#successors.among(
      others.filter(({ ready }) => ready).map(({ id }) => id),
    );
    const reachesAll = standbys.every((id) => peers.includes(id) && this.#reached.has(id));
    // At level 0 the cluster is new, and a standby may have yet to announce itself.
    const knowsAll = state.featureLevel > 0;
    return {
      number: memberNumberOf(node, firewalls),
      firewalls: firewalls.length,
      isSteered: this.#context.steering() !== null && !this.#options.replication?.asymmetric,
      peers,
      standbys,
      hasQuorum: quorum,
      isInSync: this.#groups.every(({ isReady }) => isReady),
      needsLog: standbys.some((id) => peers.includes(id) && !this.#reached.has(id)),
      commitsRarely: knowsAll && reachesAll && !isRouted && !this.#isGivingWay,
      timeouts: this.#groups[0]!.applier.timeouts.ofKernel,
      groups: this.#groups.map((group) => group.dataSettings),
    };
  }

  /** The kernel deletes masqueraded flows when their VIP leaves. Only the log can then bring them back to this firewall. */
  get #isGivingWay(): boolean {
    const nowMs = this.#context.clock.nowMs();
    return this.#groups.some(
      ({ isActive, state }) => isActive && (state.isDrained || nowMs < state.stepBackUntilMs),
    );
  }

  #onNews(news: DataNews, events: EventDispatch): void {
    if (!this.#isRunning) return;
    if (news.kind === 'events') {
      this.hasUnreported = news.hasUnreported;
      events.onEvents(news);
    } else if (news.kind === 'overrun') events.onOverrun(news.times);
    else if (news.kind === 'linked') this.#noteReached(news.to, true);
    else if (news.kind === 'broken-invariant') reportBrokenInvariant(news.error);
    else this.#send(news.to, news.bytes, news.id);
  }

  #send(to: string, bytes: Uint8Array, id: number): void {
    const { consensus, dataThread } = this.#context;
    const isSent = consensus.sendDirect(to, bytes);
    if (!isSent && id !== 0) dataThread.post({ kind: 'undelivered', to, id });
    this.#noteReached(to, isSent);
  }

  #noteReached(id: string, isReached: boolean): void {
    if (this.#reached.has(id) === isReached) return;
    if (isReached) this.#reached.add(id);
    else this.#reached.delete(id);
    this.publish();
  }
}
