import { type FlowFields, FlowRecord } from '@raftwall/flow-table';
import { AddressFamily, ConntrackStatus } from '@raftwall/netlink/constants';
import { countBy, type ReplicatorCounters } from '../../base/metrics.ts';
import type { HooksOptions } from '../../base/options.ts';
import type { Clock, KernelHooks, KernelView, Logger } from '../../base/ports.ts';
import type { KernelLack } from '../../cluster/role/state.ts';

/** What the watch reads of the replicated table. Each committed flow is a row there, and `slot` is the row's number. */
interface WatchedTable {
  has(slot: number): boolean;
  read(slot: number, into: FlowFields): void;
  forEachPage(cursor: number, limit: number, visit: (slot: number) => void): number;
}

export interface HooksWatchDependencies {
  readonly kernel: KernelView;
  readonly table: WatchedTable;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly counters: ReplicatorCounters;
  readonly appliedIndex: () => number;
  readonly rulesLack?: () => string | null;
  /** Called when `lack` has changed. */
  readonly wake: () => void;
}

const translated = ConntrackStatus.sourceNat | ConntrackStatus.destinationNat;
/** How many rows one check reads while it searches for a row of each kind of flow (see `Example`). */
const pageRows = 2_000;

/**
 * A kind of flow that needs something of the kernel, such as IPv4 with NAT. `slot` is one row of that kind, or -1 if none is known.
 * Checking that row shows quickly that the table still has such flows.
 */
interface Example {
  readonly name: string;
  readonly matches: (flow: FlowFields) => boolean;
  /** Whether the kernel does what such flows need. null: it cannot, because the address family is switched off. */
  readonly isServed: (hooks: KernelHooks) => boolean | null;
  readonly reason: KernelLack['reason'];
  readonly lack: string;
  slot: number;
}

/**
 * Checks that the kernel tracks connections and has NAT chains, as far as the table's flows need them. If not, the kernel's conntrack
 * entries are useless, and the node is not ready (rule K15). This has to be polled: `nft flush ruleset`, for example, keeps the entries and
 * causes no conntrack event.
 */
export class HooksWatch {
  /** Why the kernel does not forward packets, from the comparison with the other firewalls. */
  forwardingLack: string | null = null;
  readonly #options: HooksOptions;
  readonly #dependencies: HooksWatchDependencies;
  readonly #flow = new FlowRecord();
  readonly #examples = [AddressFamily.ipv4, AddressFamily.ipv6].flatMap(examplesOf);
  #cursor = 0;
  /** The log index when the last scan of the table began. */
  #scannedIndex = -1;
  #lookedAtMs = Number.NEGATIVE_INFINITY;
  /** When the last finished check began. */
  #answeredForMs = Number.NEGATIVE_INFINITY;
  /** The result of the last successful check; null before the first. */
  #hooks: KernelHooks | null = null;
  /** When a check first found that the firewall's ruleset had vanished. null if the ruleset is there, or was never loaded. */
  #vanishedAtMs: number | null = null;
  #isLooking = false;
  #hasLooked = false;

  constructor(options: HooksOptions, dependencies: HooksWatchDependencies) {
    this.#options = options;
    this.#dependencies = dependencies;
  }

  /** Starts a check if one is due. The last result holds until the kernel answers. */
  check(): void {
    const nowMs = this.#dependencies.clock.nowMs();
    const isDue = this.#isReloading || nowMs - this.#lookedAtMs >= 0.9 * this.#options.intervalMs;
    if (this.#isLooking || !isDue) return;
    this.#lookedAtMs = nowMs;
    void this.#look();
  }

  get isChecked(): boolean {
    return this.#hasLooked;
  }

  /** What the kernel lacks for the flows of the table, or null. */
  get lack(): KernelLack | null {
    if (!this.#hasLooked)
      return {
        reason: 'catching-up',
        text: 'connection tracking in the kernel has not been checked yet',
      };
    return this.#reportedLack ?? this.#lackOf(this.#examples);
  }

  /** Like `lack`, but null while the ruleset may only be reloading. A MASTER uses this getter, so that it keeps the VIPs through a reload. */
  get lastingLack(): KernelLack | null {
    return this.#isReloading && this.#reportedLack === null ? null : this.lack;
  }

  /** What the kernel lacks for the flows of another table, such as one stored on disk. Only the first `pageRows` rows are read. */
  lackFor(table: WatchedTable): KernelLack | null {
    const examples = this.#examples.map((it) => ({ ...it, slot: -1 }));
    table.forEachPage(0, pageRows, (slot) => this.#offer(table, slot, examples));
    return this.#lackOf(examples);
  }

  get #reportedLack(): KernelLack | null {
    const text = this.#dependencies.rulesLack?.();
    if (text) return { reason: 'no-rules', text };
    if (this.forwardingLack === null) return null;
    return { reason: 'no-forwarding', text: this.forwardingLack };
  }

  /**
   * Whether the ruleset has vanished so recently that a reload may be running. A reload has a time limit, and counts as failed only when a
   * check that began after that limit still finds no rules. So a daemon that was stalled does not act on an old result.
   */
  get #isReloading(): boolean {
    if (this.#vanishedAtMs === null) return false;
    const { flushedMsMax, reloadMsMax } = this.#options;
    const isFlushed = this.#lackOf(this.#examples)?.reason === 'no-tracking';
    return this.#answeredForMs < this.#vanishedAtMs + (isFlushed ? flushedMsMax : reloadMsMax);
  }

  #lackOf(examples: readonly Example[]): KernelLack | null {
    const hooks = this.#hooks;
    if (hooks === null) return null;
    const lacking = examples.find((it) => it.slot >= 0 && it.isServed(hooks) !== true);
    if (lacking === undefined) return null;
    const text = `the table has ${lacking.name} flows and ${lacking.lack}; load the firewall's rules`;
    return { reason: lacking.reason, text };
  }

  async #look(): Promise<void> {
    const { kernel, logger, counters } = this.#dependencies;
    const before = this.lack;
    const hadRules = this.#hooks !== null && this.#lackOf(this.#examples) === null;
    this.#isLooking = true;
    try {
      this.#hooks = await kernel.hooks();
      this.#findExamples();
    } catch (error) {
      countBy(counters.retries, 'hooks');
      logger.warn({ err: error }, 'Could not check whether the kernel tracks connections');
    }
    this.#isLooking = false;
    this.#hasLooked = true;
    this.#answeredForMs = this.#lookedAtMs;
    if (this.#lackOf(this.#examples) === null) this.#vanishedAtMs = null;
    else if (hadRules) this.#vanishedAtMs = this.#lookedAtMs;
    const now = this.lack;
    if (now?.reason === before?.reason) return;
    this.#dependencies.wake();
  }

  #findExamples(): void {
    const { table, appliedIndex } = this.#dependencies;
    if (this.#cursor === 0 && this.#scannedIndex === appliedIndex()) return;
    if (this.#cursor === 0) this.#scannedIndex = appliedIndex();
    for (const example of this.#examples) {
      if (example.slot >= 0 && !this.#isExample(example, example.slot)) example.slot = -1;
    }
    if (this.#examples.every(({ slot }) => slot >= 0)) return;
    const next = table.forEachPage(this.#cursor, pageRows, (slot) =>
      this.#offer(table, slot, this.#examples),
    );
    this.#cursor = Math.max(0, next);
  }

  #offer(table: WatchedTable, slot: number, examples: readonly Example[]): void {
    table.read(slot, this.#flow);
    for (const example of examples) {
      if (example.slot < 0 && example.matches(this.#flow)) example.slot = slot;
    }
  }

  #isExample(example: Example, slot: number): boolean {
    const { table } = this.#dependencies;
    if (!table.has(slot)) return false;
    table.read(slot, this.#flow);
    return example.matches(this.#flow);
  }
}

function examplesOf(family: number): Example[] {
  const name = family === AddressFamily.ipv4 ? 'ipv4' : 'ipv6';
  const label = name === 'ipv4' ? 'IPv4' : 'IPv6';
  return [
    {
      name: label,
      matches: (flow) => flow.family === family,
      isServed: (hooks) => hooks[name].tracks,
      reason: 'no-tracking',
      lack: `the kernel tracks no ${label} connections`,
      slot: -1,
    },
    {
      name: `${label} NAT`,
      matches: (flow) => flow.family === family && (flow.status & translated) !== 0,
      isServed: (hooks) => hooks[name].translates,
      reason: 'no-nat',
      lack: `there is no NAT chain for ${label}`,
      slot: -1,
    },
  ];
}
