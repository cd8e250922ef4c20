import { existsSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import type {
  Problem,
  Replicator,
  SetStatus,
  SetVerification,
  SharedLog,
  Witness,
} from '@raftwall/replicator';
import type { SetBatch, SetTable } from '@raftwall/replicator/sets';
import { OutdatedSets } from '../health/sets/outdated-sets.ts';
import { SetHealth } from '../health/sets/set-health.ts';
import type { SetReport } from '../health/sets/set-report.ts';
import type { Logger } from '../runtime/logger.ts';
import { coalesced } from '../runtime/pacing.ts';
import { ClusterClock, offsetByWallClock } from './cluster-clock.ts';
import { PeerDisks, type TableAt } from './peer-disks.ts';
import type { OwnLoad, SetThreadOptions } from './set-messages.ts';
import { SetThread } from './set-thread.ts';

export interface ReplicatedSetsDependencies {
  readonly member: Replicator | Witness;
  readonly log: SharedLog;
  readonly logger: Logger;
}

const refillMsMax = 5_000;
const topic = 'sets-verify';
const verifyMs = 10_000;
const retryMs = 100;
const restartMs = 5_000;
/** A node that has no quorum by then fills the sets from the newest disk that it can reach. */
const quorumWaitMs = 1_000;
/** After so many batches that the thread has not taken, it gets the whole table instead. */
const backlogMax = 1_000;

/** Connects the sets' thread with the log. The thread runs only while there are sets. */
export class ReplicatedSets {
  readonly outdated = new OutdatedSets();
  names: readonly string[] = [];
  /** Call it twice a second. */
  readonly poll: () => Promise<void> = coalesced(() => this.#poll());
  readonly #options: SetThreadOptions;
  readonly #dependencies: ReplicatedSetsDependencies;
  readonly #clock: ClusterClock;
  readonly #health = new SetHealth();
  readonly #disks: PeerDisks;
  /** The last run has left changes that the log may lack. */
  readonly #hadUncommitted: boolean;
  #thread: SetThread | null = null;
  /** The table of which the thread has a copy. A snapshot replaces the node's. */
  #shared: SetTable | null = null;
  /** The thread got its copy before the node had caught up. */
  #isStored = false;
  /** Another member's table, which the thread has until the node has caught up. */
  #borrowed: TableAt | null = null;
  /** The thread may lack changes that were made before the daemon started. */
  #isStarting = true;
  readonly #startedAtMs = performance.now();
  #restartAtMs = 0;
  #isStopped = false;

  constructor(options: SetThreadOptions, dependencies: ReplicatedSetsDependencies) {
    this.#options = options;
    this.#dependencies = dependencies;
    this.#clock = new ClusterClock(dependencies.member.parts.calls);
    this.#hadUncommitted = existsSync(options.changesFile);
    this.#disks = new PeerDisks(dependencies.member.parts.calls, {
      applied: () => this.#applied,
      hasUncommitted: () => existsSync(options.changesFile),
    });
    dependencies.log.serve(topic, () => this.#verifyOwn());
  }

  get problems(): readonly Problem[] {
    return [...this.#health.problems, ...this.outdated.problems(this.#options.node)];
  }

  get status(): readonly SetStatus[] {
    return this.#reports.map(({ name, elements, pollMs }) => ({
      name,
      elements,
      pollMs,
      error: this.#health.errors.get(name) ?? null,
    }));
  }

  /** Whether the log or a disk has elements for a set of this kernel that are not written yet. */
  get isRestoring(): boolean {
    if (this.#isStored && (this.#hasQuorum || this.#thread?.backlog)) return true;
    if (this.#awaitsPeers) return true;
    return this.#reports.some(({ name, type, isLoading, hasBacklog }) => {
      const stored = this.#table.typeOn(this.#options.node, name);
      const isLogged = stored !== '' && (type === '' || type === stored);
      return (isLoading || hasBacklog) && (isLogged || this.#hadUncommitted);
    });
  }

  watch(names: readonly string[]): void {
    this.names = names;
    this.#thread?.post({ kind: 'names', names });
    void this.poll();
  }

  expectLoad(name: string, load: OwnLoad): void {
    this.#thread?.post({ kind: 'own-load', name, load });
  }

  onApplied(batch: SetBatch, index: number, members: readonly string[]): void {
    if (this.#thread === null || this.#shared !== this.#table) return;
    if (this.#thread.backlog >= backlogMax) this.#shared = null;
    // The rows are a view on the log's buffer.
    else
      this.#thread.post({
        kind: 'applied',
        batch: { ...batch, rows: new Uint8Array(batch.rows) },
        index,
        members,
      });
  }

  lack(isReady: boolean): string | null {
    if (this.names.length === 0) return null;
    if (isReady) return this.#health.lack(true);
    const isBehind = this.#lacksTable || this.#awaitsPeers || (this.#thread?.backlog ?? 0) > 2;
    const loading = this.#reports.find(
      ({ isLoading, fault }) => isLoading || (isBehind && fault === null),
    );
    if (loading) return `the set ${loading.name} is being loaded`;
    this.#assess();
    return this.#health.lack(false);
  }

  async verify(members: readonly string[]): Promise<readonly SetVerification[]> {
    const { log } = this.#dependencies;
    const asked = members.filter((id) => this.#table.writers.get(id)?.declared.length);
    if (asked.length === 0) return [];
    const answers = await log.ask<readonly SetVerification[]>(asked, topic, null);
    return asked.flatMap((node) => answers.get(node) ?? unanswered(node, 'all sets'));
  }

  /** Reads the changes since the last poll. With a quorum, it brings them into the log. */
  async settle(): Promise<void> {
    this.#thread?.setQuorum(this.#hasQuorum);
    await this.#thread?.verify(2_500);
  }

  /** After a load of the rules. Without a quorum, `settle` only waits until the new sets are read. */
  async awaitRefill(): Promise<void> {
    await this.settle();
    const endMs = performance.now() + refillMsMax;
    while (this.isRestoring && performance.now() < endMs) await delay(20);
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#stopThread();
  }

  get #table(): SetTable {
    return this.#dependencies.member.dependencies.state.sets;
  }

  get #applied(): TableAt {
    return { table: this.#table, index: this.#dependencies.member.appliedIndex };
  }

  get #hasQuorum(): boolean {
    return this.#dependencies.member.parts.consensus.status().quorum;
  }

  get #connectedPeers(): readonly string[] {
    const { members } = this.#dependencies.member.parts.consensus.status();
    return members.flatMap(({ id, connected }) =>
      connected && id !== this.#options.node ? id : [],
    );
  }

  get #awaitsPeers(): boolean {
    return this.#isStarting && this.#disks.isCommitAwaited;
  }

  /** Without keepalived, traffic may arrive as soon as the node is up. */
  get #mayForward(): boolean {
    const { member } = this.#dependencies;
    const hasVrrp = 'vrrpMode' in member.options && member.options.vrrpMode !== null;
    return hasVrrp ? member.groups.some(({ activity }) => activity.mastering) : !this.isRestoring;
  }

  get #lacksTable(): boolean {
    return this.#shared !== this.#table || this.#isStored;
  }

  get #reports(): readonly SetReport[] {
    const cause = this.#thread?.error;
    const fault = cause
      ? ({ code: 'set-incomplete', text: `is not replicated: ${cause}` } as const)
      : null;
    return this.names.map((name) => {
      const reported = fault ? undefined : this.#thread?.reports.find((it) => it.name === name);
      const isLoading = fault === null;
      return reported ?? { name, type: '', elements: 0, pollMs: null, fault, isLoading };
    });
  }

  #assess(): void {
    const { options, dependencies } = this.#dependencies.member;
    const active = dependencies.state.group(options.groups[0]!.name).node;
    this.#health.update(this.#reports, {
      node: options.node,
      active,
      table: this.#table,
      nowMs: this.#clock.nowMs ?? this.#table.atMs,
    });
  }

  async #poll(): Promise<void> {
    const { node } = this.#options;
    this.#assess();
    // The thread also withdraws this node's last sets from the log.
    const isNeeded =
      this.names.length > 0 || Boolean(this.#table.writers.get(node)?.declared.length);
    if (!this.#thread?.error) this.#restartAtMs = performance.now() + restartMs;
    if (!isNeeded || performance.now() > this.#restartAtMs) await this.#stopThread();
    if (!isNeeded || this.#isStopped) return;
    const thread = this.#thread ?? this.#startThread();
    const { member } = this.#dependencies;
    thread.setQuorum(this.#hasQuorum);
    if (this.#isStarting) await this.#followStart(thread);
    await this.#shareStored(thread);
    if (!member.isCaughtUp) return;
    const isChanged = await this.#clock.synchronize(this.#connectedPeers, this.#table);
    const { offsetMs } = this.#clock;
    const lacksTable =
      this.#lacksTable &&
      thread.backlog === 0 &&
      member.isCaughtUp &&
      member.appliedIndex >= (this.#borrowed?.index ?? 0);
    if (offsetMs === null || !(isChanged || lacksTable)) return;
    thread.post({ kind: 'clock', offsetMs });
    if (!lacksTable) return;
    this.#shared = this.#table;
    this.#isStored = false;
    this.#borrowed = null;
    thread.post({ kind: 'table', table: this.#table.pack(), index: member.appliedIndex });
  }

  async #followStart(thread: SetThread): Promise<void> {
    await this.#disks.ask(this.#connectedPeers, this.#hasQuorum);
    this.outdated.update(thread.reports, this.#mayForward);
    if (!this.#lacksTable && thread.backlog === 0 && !this.#awaitsPeers) this.#isStarting = false;
  }

  /** The other members follow the clock that is furthest ahead, so this wall clock, which may be wrong, sets only the thread's. */
  async #shareStored(thread: SetThread): Promise<void> {
    const hasWaited = performance.now() - this.#startedAtMs >= quorumWaitMs;
    if (!hasWaited || this.#hasQuorum) return;
    const newer = this.#dependencies.member.isCaughtUp
      ? null
      : await this.#disks.fetchNewer(this.#borrowed ?? this.#applied);
    if (newer === null && this.#shared !== null) return;
    this.#borrowed = newer ?? this.#borrowed;
    const { table, index } = this.#borrowed ?? this.#applied;
    this.#shared = table;
    this.#isStored = true;
    thread.post({ kind: 'clock', offsetMs: this.#clock.offsetMs ?? offsetByWallClock(table) });
    thread.post({ kind: 'table', table: table.pack(), index, isStored: true });
  }

  #startThread(): SetThread {
    const thread: SetThread = new SetThread(
      this.#options,
      (batch) => void this.#commit(thread, batch),
      (message) => this.#dependencies.logger.warn(message),
    );
    thread.post({ kind: 'names', names: this.names });
    [this.#thread, this.#shared] = [thread, null];
    return thread;
  }

  async #stopThread(): Promise<void> {
    const thread = this.#thread;
    this.#thread = null;
    await thread?.stop();
  }

  async #commit(thread: SetThread, batch: SetBatch): Promise<void> {
    while (this.#thread === thread && !this.#table.hasApplied(batch)) {
      await this.#dependencies.log.commitSets(batch).catch(() => undefined);
      await delay(retryMs, null, { ref: false });
    }
  }

  async #verifyOwn(): Promise<readonly SetVerification[]> {
    const { node } = this.#options;
    const counts = await this.#thread?.verify(this.#shared === null ? 0 : verifyMs);
    this.#assess();
    return this.status.map(({ name, error }) => {
      const found = counts?.find((it) => it.name === name);
      const isLoading = this.#reports.some((it) => it.name === name && it.isLoading);
      return found
        ? { ...found, node, error: error ?? (isLoading ? 'is being loaded' : null) }
        : unanswered(node, name);
    });
  }
}

function unanswered(node: string, name: string): SetVerification {
  return {
    node,
    name,
    elements: 0,
    missing: 0,
    extra: 0,
    different: 0,
    error: 'could not be read in time',
  };
}
