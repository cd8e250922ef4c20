import { type FlowFields, OperationWriter } from '@raftwall/flow-table';
import { ConntrackStatus, Protocol } from '@raftwall/netlink/constants';
import type { ReplicatorOptions } from '../../base/options.ts';
import type { MasterStore, SavedPage, Stamp, TenureRecords } from '../../base/ports.ts';
import { pause, Turns } from '../../base/tasks.ts';
import { policyOf } from '../../cluster/role/modes/policies.ts';
import { isClosedTcp } from '../flows/tcp-tracking.ts';
import type { GroupContext } from '../group-context.ts';
import type { RestoredGroup } from './restored-group.ts';
import { type Dump, SavedFile } from './saved-file.ts';
import { flowsPage, type SavedState, tenuresPage } from './saved-pages.ts';
import type { StampKeeper } from './stamp.ts';

export interface SavedFlowsDependencies
  extends Pick<
    GroupContext,
    'appliedIndex' | 'clock' | 'counters' | 'kernel' | 'logger' | 'selectors' | 'table'
  > {
  /** The resyncs of all groups take these turns. */
  readonly rounds: Turns;
  readonly store: MasterStore;
  readonly stamps: StampKeeper;
  readonly groups: readonly RestoredGroup[];
  readonly isInSync: () => boolean;
  /** The file is still needed as the last boot has left it. */
  readonly isRestoring: () => boolean;
}

/** An election takes less. */
const aloneAfterMs = 1_000;
/** The pause between two dumps is this, plus a second for each 70 kB of the file. That is at most 6 GB a day, and the file system's own writes. */
const pauseMsMin = 2_000;
const bytesPerMs = 70;
/** A kernel that is full of unreplied flows makes a small file, and a long dump. */
const pausePerDump = 20;
/** Without events only the timeouts change. */
const restMs = 20_000;
/** Events that are lost this soon after a delete may be deletes too. */
const burstMs = 5_000;
/** The kernel deletes masqueraded flows with a VIP, a moment before the daemon learns that the VIP is gone. */
const addressDelayMs = 50;
const flowsPerPageMax = 100;

/** A MASTER that cannot commit saves its kernel's flows to its own disk (ADR 23). They never enter the log from there. */
export class SavedFlows {
  readonly #options: ReplicatorOptions;
  readonly #dependencies: SavedFlowsDependencies;
  readonly #file: SavedFile;
  /** Since when this firewall forwards without commits; null while it does not. */
  #aloneSinceMs: number | null = null;
  /** The last dump of that time, with the counters at its start. */
  #last: { atMs: number; pauseMs: number; events: number; overruns: number } | null = null;
  /** Not those of the resyncs, which may wait for the quorum. */
  readonly #turns = new Turns();
  #running = 0;
  #saving: Promise<void> = Promise.resolve();
  #storedTenures: TenureRecords = {};

  constructor(options: ReplicatorOptions, dependencies: SavedFlowsDependencies) {
    this.#options = options;
    this.#dependencies = dependencies;
    this.#file = new SavedFile({
      ...dependencies,
      revoked: new Map(dependencies.groups.map(({ name, parts }) => [name, parts.revoked])),
      onBroken: () => this.#noteSaved(),
    });
  }

  /** Resumes the tenures and the revoked keys of the earlier run. @returns null if the file may lack a delete */
  async load(withFlows: boolean, saved: Stamp['saved']): Promise<SavedState | null> {
    const { store, groups, appliedIndex } = this.#dependencies;
    const state = await this.#file.load(withFlows, saved, this.#options.kernelIncarnation);
    const isSameKernel = store.tenures?.kernel === this.#options.kernelIncarnation;
    // Without its log, the node may be joining another cluster.
    if (isSameKernel && appliedIndex() > 0) this.#storedTenures = store.tenures.groups;
    for (const { name, parts } of groups)
      if (Object.hasOwn(this.#storedTenures, name)) parts.tenure.resume(this.#storedTenures[name]!);
    return state;
  }

  /** The running kernel has got the saved flows. */
  noteRestored(): void {
    this.#file.noteRestored();
  }

  /** Call it twice a second, and at once when VRRP has changed. */
  check(): void {
    const { clock, groups, stamps, isInSync, isRestoring } = this.#dependencies;
    this.#storeTenures();
    if (isInSync()) {
      this.#aloneSinceMs = this.#last = null;
      if (this.#running === 0 && !stamps.namesSaved) this.#file.dropFlows();
    } else if (!this.#forwards) {
      // At a shutdown, keepalived stops first.
      if (this.#last !== null || this.#running > 0) this.#saveLast();
      this.#aloneSinceMs = null;
    } else if (this.#last === null && groups.every(({ state }) => state.hasQuorum)) {
      this.#aloneSinceMs = null;
    } else if (!isRestoring()) {
      this.#aloneSinceMs ??= clock.nowMs();
      if (this.#last !== null) this.#noteSaved();
      if (this.#running === 0 && clock.nowMs() >= this.#dueMs(this.#aloneSinceMs)) this.#save();
    }
  }

  /** Resolves when the deletes so far are durable. */
  flush(): Promise<void> {
    return this.#file.flush();
  }

  /** The daemon is about to exit. */
  async leave(): Promise<void> {
    this.#saveLast();
    await this.#saving;
    await this.flush();
  }

  stop(): void {
    this.#file.stop();
  }

  get #forwards(): boolean {
    const { applier, vrrpMode, restoreWithinSeconds } = this.#options;
    const isWanted = applier.writesKernel && restoreWithinSeconds !== 0;
    const isMaster = this.#dependencies.groups.some(({ activity }) => activity.mastering);
    return isWanted && policyOf(vrrpMode).movesVips && isMaster;
  }

  get #events(): number {
    const { events } = this.#dependencies.counters;
    return events.new + events.update + events.destroy;
  }

  get #tenures(): TenureRecords {
    const known = this.#dependencies.groups.filter(({ parts }) => parts.tenure.isKnown);
    return Object.fromEntries(known.map(({ name, parts }) => [name, parts.tenure.record]));
  }

  #storeTenures(): void {
    const { store, groups } = this.#dependencies;
    const isStored = ({ name, parts: { tenure } }: RestoredGroup): boolean =>
      !tenure.isKnown || tenure.record === this.#storedTenures[name];
    if (groups.every(isStored)) return;
    this.#storedTenures = this.#tenures;
    store.writeTenures({ kernel: this.#options.kernelIncarnation, groups: this.#storedTenures });
  }

  #dueMs(aloneSinceMs: number): number {
    if (this.#last === null) return aloneSinceMs + aloneAfterMs;
    const { atMs, pauseMs, events, overruns } = this.#last;
    const { clock, counters } = this.#dependencies;
    const followsDelete = clock.nowMs() - this.#file.revokedAtMs < burstMs;
    if (followsDelete && counters.overruns > overruns) return atMs;
    return atMs + (events === this.#events ? Math.max(pauseMs, restMs) : pauseMs);
  }

  #saveLast(): void {
    if (this.#aloneSinceMs === null) return;
    this.#save();
    // A former MASTER's first resync writes the stale table to its kernel, so that has to wait.
    void this.#dependencies.rounds.take(() => this.#saving);
    this.#aloneSinceMs = this.#last = null;
  }

  #save(): void {
    const { clock, counters, stamps, logger } = this.#dependencies;
    this.#running += 1;
    this.#saving = this.#turns.take(async () => {
      const start = { atMs: clock.nowMs(), events: this.#events, overruns: counters.overruns };
      let pauseMs = restMs;
      try {
        let dumpMs = 0;
        const bytes = await this.#file.save(async () => {
          const dump = await this.#dump();
          dumpMs = clock.nowMs() - start.atMs - addressDelayMs;
          return dump;
        });
        pauseMs = pauseMsMin + Math.max(bytes / bytesPerMs, pausePerDump * dumpMs);
        this.#noteSaved();
        await stamps.flush();
      } catch (err) {
        logger.error({ err }, 'Could not read the flows from the kernel to save them');
      }
      if (this.#aloneSinceMs !== null) this.#last = { ...start, pauseMs };
      this.#running -= 1;
    });
  }

  #noteSaved(): void {
    const { isEmpty, isUsable } = this.#file;
    // If the disk has refused even the first dump, the stored table is all that a boot has.
    if (!isEmpty || !isUsable) this.#dependencies.stamps.noteSaved(isUsable);
  }

  async #dump(): Promise<Dump> {
    const { kernel, clock, groups } = this.#dependencies;
    const vipsText = (): string => JSON.stringify(groups.map((it) => it.vipStamps));
    const vipsBefore = vipsText();
    const isLast = !this.#forwards;
    const tenures = tenuresPage(this.#tenures);
    const pages: SavedPage[] = [];
    const writer = new OperationWriter();
    const { interrupted } = await kernel.dump((page) => {
      while (page.next()) {
        if (!isClosedTcp(page.entry)) this.#add(page.entry, writer);
        else if (isLast) writer.delete(page.entry);
        if (writer.count < flowsPerPage(pages.length)) continue;
        pages.push(flowsPage(writer.view()));
        writer.reset();
      }
    });
    pages.push(flowsPage(writer.view()));
    await pause(clock, addressDelayMs);
    const isPartial = isLast || interrupted || vipsText() !== vipsBefore;
    return { pages: isPartial ? pages : [tenures, ...pages], isPartial };
  }

  #add(entry: FlowFields, writer: OperationWriter): void {
    const { groups, selectors, table } = this.#dependencies;
    const parts = groups[selectors.indexOf(entry)]?.parts;
    const isTransient = entry.status & (ConntrackStatus.dying | ConntrackStatus.natClash);
    if (isTransient || !parts?.domain.contains(entry)) return;
    if (!parts.admission.isAdmitted(entry) && table.find(entry) < 0) return;
    const { timeouts } = parts.applier;
    // A former standby's entries have extended timeouts for the first seconds.
    if (entry.protocol === Protocol.udp && timeouts.isExtended(entry) && table.find(entry) >= 0)
      entry.timeoutSeconds = timeouts.ofKernel.udpStreamSeconds;
    writer.create(entry);
  }
}

/** A damaged page loses its flows, but large pages compress better. So they grow with the dump, and each is a small part of it. */
function flowsPerPage(earlierPages: number): number {
  return Math.min(flowsPerPageMax, 1 + Math.floor(earlierPages / 2));
}
