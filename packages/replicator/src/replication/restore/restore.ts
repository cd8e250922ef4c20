import type { ReplicatorOptions } from '../../base/options.ts';
import type { LocalDisk } from '../../base/ports.ts';
import type { Turns } from '../../base/tasks.ts';
import { pause } from '../../base/tasks.ts';
import { policyOf } from '../../cluster/role/modes/policies.ts';
import type { RestorePhase } from '../../cluster/role/state.ts';
import type { GroupContext } from '../group-context.ts';
import type { HooksWatch } from '../kernel/hooks-watch.ts';
import { KernelPoll } from './kernel-poll.ts';
import type { RestoreStatus } from './outage.ts';
import { notRestored, outageSecondsOf, restored } from './outage.ts';
import type { RestoredGroup } from './restored-group.ts';
import { RestoredRows } from './restored-rows.ts';
import { SavedFlows } from './saved-flows.ts';
import { writeSavedFlows } from './saved-restore.ts';
import { StampKeeper } from './stamp.ts';
import { storedEnds } from './stored-ends.ts';
import { StoredFlows } from './stored-flows.ts';

/** A running firewall has connected and answered by then. */
const answerMs = 1_000;
const pollMs = 50;
/** How long the restore waits for NTP and for the firewall's rules. keepalived waits as long. */
const machineMsMax = 15_000;
const machinePollMs = 250;
const triesMax = 5;

interface Context
  extends Pick<
    GroupContext,
    | 'appliedIndex'
    | 'clock'
    | 'consensus'
    | 'counters'
    | 'dataThread'
    | 'events'
    | 'kernel'
    | 'logger'
    | 'replayedUntil'
    | 'selectors'
    | 'state'
    | 'table'
    | 'wake'
  > {
  readonly hooksWatch: HooksWatch;
  readonly rounds: Turns;
}

/** Writes the stored flows to the kernel after a boot, if no running kernel has them (ADR 12). */
export class Restore {
  readonly stamps: StampKeeper;
  readonly poll: KernelPoll;
  readonly saved: SavedFlows;
  phase: RestorePhase = 'none';
  /** null if this run of the daemon does not follow a boot. */
  status: RestoreStatus | null = null;
  readonly #options: ReplicatorOptions;
  readonly #context: Context;
  readonly #disk: LocalDisk;
  readonly #groups: readonly RestoredGroup[];
  readonly #stored: StoredFlows;
  #onCheck: (() => void) | null = null;

  constructor(
    options: ReplicatorOptions,
    context: Context,
    disk: LocalDisk,
    groups: readonly RestoredGroup[],
  ) {
    this.#options = options;
    this.#context = context;
    this.#disk = disk;
    this.#groups = groups;
    this.#stored = new StoredFlows(options, disk);
    const isInSync = (): boolean => this.#isInSync;
    this.stamps = new StampKeeper(options.kernelIncarnation, { ...context, disk, isInSync });
    this.poll = new KernelPoll(options.node, context, () => ({
      hasFlows: this.stamps.hasFlows,
      savedWallMs: this.#wantsVips ? Math.floor(this.#stored.lastWallMs) : 0,
    }));
    this.saved = new SavedFlows(options, {
      ...context,
      store: disk.master,
      stamps: this.stamps,
      groups,
      isInSync,
      isRestoring: () => this.status?.outcome === 'running',
    });
  }

  /** Call it before the kernel's events arrive. */
  async load(): Promise<void> {
    const withFlows = this.#stored.source === 'saved';
    this.#stored.savedState = await this.saved.load(withFlows, this.#disk.stamp?.saved);
  }

  /** Call it before the traffic groups start, so that none claims its epoch first. */
  start(): void {
    const isResumed = this.#disk.stamp?.restored?.kernel === this.#options.kernelIncarnation;
    for (const { activity } of this.#groups) activity.onChange(() => this.saved.check());
    if (!this.#followsBoot) return;
    this.phase = 'pending';
    this.status = {
      ...notRestored('running', ''),
      description: 'The stored flows are being restored.',
    };
    void (isResumed ? this.#resume() : this.#run())
      .catch((err) => {
        this.#context.logger.error({ err }, 'The restore has failed');
        if (this.status?.outcome !== 'restored')
          this.#report(notRestored('failed', 'an error occurred, which the log names'));
      })
      .then(() => {
        this.#stored.savedState = null;
        this.#enter('none');
      });
  }

  /** Call it twice a second, and when the log or the members have changed. */
  check(): void {
    this.saved.check();
    this.stamps.check();
    this.#onCheck?.();
  }

  /** The running kernel has never been in sync, and an earlier one has. */
  get #followsBoot(): boolean {
    const { node, kernelIncarnation, applier } = this.#options;
    const { stamp } = this.#disk;
    const lastKernel = stamp?.synced?.kernel ?? this.#context.state.member(node)?.kernelIncarnation;
    return applier.writesKernel && lastKernel !== undefined && lastKernel !== kernelIncarnation;
  }

  /** Only this firewall has its saved flows and deletes, and it does not outrank the others yet. */
  get #wantsVips(): boolean {
    const outcome = this.status?.outcome;
    const hasFlows = outcome === 'running' || outcome === 'restored';
    // Another firewall's older table would undo the deletes, also those that are lost here.
    const hasKeys = this.#groups.some(({ parts }) => parts.revoked.size > 0);
    const hasDeletes = outcome === 'failed' || (outcome === 'clock' && hasKeys);
    const hasWon = this.#groups.every((it) => it.activity.mastering && it.state.trackValue > 0);
    const isNewest = this.#stored.source === 'saved' && (hasFlows || hasDeletes);
    return isNewest && !hasWon && !this.stamps.hasFlows;
  }

  get #isCaughtUp(): boolean {
    return this.#context.appliedIndex() >= this.#context.replayedUntil() && !this.#isReplacing;
  }

  get #isReplacing(): boolean {
    return this.#groups.some(({ state }) => state.table === 'replacing');
  }

  /** An active node, this one or another, has written to the log since the boot. */
  get #isConfirmed(): boolean {
    return this.#groups.some(({ state, isActive }) => state.table === 'confirmed' || isActive);
  }

  /** The table has the flows of the firewall that forwards. A drained node counts too. */
  get #isInSync(): boolean {
    const isCurrent = ({ role, gap, state }: RestoredGroup): boolean =>
      state.hasQuorum &&
      (role.name === 'active'
        ? gap === 0
        : role.name === 'standby' && !state.activeHasGap && !state.contact.isLost);
    return this.#options.applier.writesKernel && this.#groups.some(isCurrent);
  }

  async #run(): Promise<void> {
    const { table, appliedIndex } = this.#context;
    if (!(await this.#isNeeded())) return;
    const rows = this.#makeRows(appliedIndex());
    const outageSeconds = outageSecondsOf(this.#disk, this.#stored.source);
    let saved = { written: 0, ended: 0 };
    await this.#write(
      () => !this.#isReplacing,
      async () => {
        if (this.#stored.source === 'saved') saved = await this.#writeSaved(outageSeconds);
        if (this.#stored.source === 'saved' && this.#stored.refusalOf('synced') !== null)
          this.#beginTenures();
        else await rows.writeStored(storedEnds(this.#disk.log, appliedIndex(), table));
      },
    );
    this.#stored.savedState = null;
    const record = {
      index: rows.index,
      written: saved.written + rows.written,
      ended: saved.ended + rows.ended,
      outageSeconds,
    };
    await this.stamps.noteRestored(record);
    this.#report(restored(record));
    await this.#finish(rows);
  }

  /** The earlier kernel's tenure goes on, so the rows that it had are not written. */
  #writeSaved(outageSeconds: number): ReturnType<typeof writeSavedFlows> {
    const { flows, tenures } = this.#stored.savedState!;
    for (const { name, parts } of this.#groups) {
      const record = Object.hasOwn(tenures, name) ? tenures[name] : null;
      if (record) parts.tenure.beginRestored(record);
    }
    this.saved.noteRestored();
    return writeSavedFlows(flows, outageSeconds, this.#groups, this.#context);
  }

  /** From now on, a row that the kernel lacks has ended. */
  #beginTenures(): void {
    const index = this.#context.appliedIndex();
    for (const { parts } of this.#groups) {
      const sinceIndex = parts.tenure.record?.sinceIndex ?? index;
      parts.tenure.beginRestored({ sinceIndex, filledIndex: index });
      parts.promotion.forget();
    }
  }

  /** The daemon has restarted after the restore. Flows may have closed or been deleted since, so nothing is written twice. */
  async #resume(): Promise<void> {
    const record = this.#disk.stamp!.restored!;
    const rows = this.#makeRows(record.index);
    rows.assumeWritten();
    this.status = restored(record);
    await this.#finish(rows);
  }

  #makeRows(index: number): RestoredRows {
    const appliers = this.#groups.map(({ applier }) => applier);
    return new RestoredRows(index, outageSecondsOf(this.#disk), {
      ...this.#context,
      appliers,
      applierOf: (flow) => appliers[this.#context.selectors.indexOf(flow)],
    });
  }

  /** With a quorum, the log corrects what this disk had. */
  async #finish(rows: RestoredRows): Promise<void> {
    await this.#write(
      () => this.#isCaughtUp,
      async () => {
        await rows.deleteOutdated();
        // A kernel has been running after all. The table is then current, and a resync or a promotion writes all of it.
        if (this.#isConfirmed || this.poll.holder !== undefined) return;
        if (this.#stored.refusalOf('synced') === null)
          await rows.writeNewer(outageSecondsOf(this.#disk));
        this.#beginTenures();
      },
    );
    await this.#until(() => this.#isVouched);
    this.#enter('written');
    await this.#until(() => this.#groups.every(({ state }) => state.table === 'confirmed'));
  }

  /** An activation empties the table unless the log knows a kernel that has its flows. */
  get #isVouched(): boolean {
    const { node, kernelIncarnation } = this.#options;
    return this.#isConfirmed || this.#context.state.hasSynced(node, kernelIncarnation);
  }

  /** A firewall that has the flows may still fail before this one has got them, so it is watched until then. */
  async #isNeeded(): Promise<boolean> {
    const { clock } = this.#context;
    const { vrrpMode } = this.#options;
    const hasVips = (): boolean =>
      policyOf(vrrpMode).movesVips && this.#groups.some(({ activity }) => activity.mastering);
    const isServed = (): boolean => this.#isConfirmed || this.poll.holder !== undefined;
    const endMs = clock.nowMs() + answerMs;
    // The groups start after this.
    await pause(clock, 0);
    const mayWait = (): boolean => !isServed() && !hasVips();
    while (mayWait() && !this.poll.isAnswered && clock.nowMs() < endMs) {
      this.poll.ask();
      await pause(clock, pollMs);
    }
    const hasFoundFlows = isServed();
    await this.#awaitMachine(mayWait);
    if (isServed()) {
      // A firewall that has become active during the wait may have restored nothing either.
      const ownReason = hasFoundFlows ? null : this.#stored.refusal;
      const holder = this.poll.holder ?? 'a running firewall';
      this.#report(ownReason ?? notRestored('not-needed', `${holder} had them`));
      this.#enter('none');
      await this.#until(() => this.#isConfirmed || this.poll.holder === undefined);
      if (this.#isConfirmed) return false;
      await this.#disk.checkClock();
    }
    const refused = this.#stored.refusal;
    if (refused !== null) this.#report(refused);
    return refused === null;
  }

  /** NTP and the rules may come after the daemon. Without its NAT rules, the kernel would forward a restored flow without NAT. */
  async #awaitMachine(mayWait: () => boolean): Promise<void> {
    const { clock, logger } = this.#context;
    const endMs = clock.nowMs() + machineMsMax;
    let logged: string | null = null;
    while (mayWait() && clock.nowMs() < endMs) {
      const refusal = this.#stored.refusal;
      const reason = this.#reasonToWait(refusal);
      if (reason === null) return;
      if (reason !== logged) logger.info({ reason }, `The restore waits: ${reason}`);
      logged = reason;
      this.poll.ask();
      await pause(clock, machinePollMs);
      if (refusal?.outcome === 'clock') await this.#disk.checkClock();
    }
  }

  #reasonToWait(refusal: RestoreStatus | null): string | null {
    const { hooksWatch } = this.#context;
    // Booted firewalls have equal ranks, so VRRP could choose the one that lacks the other's sessions and deletes.
    const newer = this.poll.savedAfter(this.#stored.lastWallMs);
    if (newer !== undefined) return `${newer} has newer flows, and takes the VIPs first`;
    if (refusal !== null)
      return refusal.outcome === 'clock' ? 'the clock is not synchronized' : null;
    const lack =
      hooksWatch.lack ??
      (this.#stored.savedState && hooksWatch.lackFor(this.#stored.savedState.flows));
    return lack?.text ?? null;
  }

  /** Repeats the work if a snapshot or a failed send has interrupted it. */
  async #write(mayBegin: () => boolean, work: () => Promise<void>): Promise<void> {
    for (let [tries, isDone] = [0, false]; !isDone; tries += 1) {
      if (tries === triesMax)
        throw new Error('the writes to the kernel were interrupted each time');
      await this.#until(mayBegin);
      this.#enter('writing');
      const watches = this.#groups.map(({ applier }) => applier.watchMode());
      await work();
      isDone = watches.every((isSameMode) => isSameMode());
      this.#enter('pending');
    }
  }

  async #until(isSo: () => boolean): Promise<void> {
    while (!isSo()) {
      this.poll.ask();
      await new Promise<void>((resolve) => {
        this.#onCheck = resolve;
      });
    }
  }

  #enter(phase: RestorePhase): void {
    this.phase = phase;
    for (const group of this.#groups) group.dispatch({ kind: 'poll' });
  }

  #report(status: RestoreStatus): void {
    const { logger, events, wake } = this.#context;
    const { description, ...details } = status;
    this.status = status;
    logger.info(details, description);
    events.add('restore', description, details);
    wake();
  }
}
