import type { ExpectationFields } from '@raftwall/flow-table';
import {
  CommandSocket,
  type ConntrackEntry,
  ConntrackSysctls,
  Dumper,
  type EntryPage,
  forwardedPackets,
  SmallTable,
  SysctlError,
  undeliveredPackets,
} from '@raftwall/netlink';
import {
  type KernelHooks,
  type PageReader,
  type Rest,
  syntheticDestination,
  Turns,
} from '@raftwall/replicator';
import {
  type NetlinkKernelOptions,
  placeOf,
  type ThreadKernelOptions,
} from '../data-thread/kernel-options.ts';
import type { Logger } from '../runtime/logger.ts';
import { DumpDelivery } from './dump-delivery.ts';
import { EntryLookup } from './entry-lookup.ts';
import { HookProbes } from './hook-probes.ts';
import { type KernelTimeouts, readKernelTimeouts } from './kernel-timeouts.ts';

export interface HostKernelDependencies {
  readonly logger: Pick<Logger, 'warn'>;
}

/** The main thread's part of conntrack: dumps, probes and settings. It never blocks on ctnetlink's lock. */
export class HostKernel {
  /** Called for each message of a dump that did not parse. */
  onMalformed: () => void = () => undefined;
  readonly #options: NetlinkKernelOptions;
  readonly #logger: Pick<Logger, 'warn'>;
  readonly #commands: CommandSocket;
  readonly #dumper: Dumper;
  readonly #smallTable: SmallTable;
  readonly #sysctls: ConntrackSysctls;
  readonly #probes: HookProbes;
  /** One dump at a time. */
  readonly #dumps = new Turns();
  #probing: Promise<unknown> = Promise.resolve();

  constructor(options: NetlinkKernelOptions, { logger }: HostKernelDependencies) {
    const place = placeOf(options);
    this.#options = options;
    this.#logger = logger;
    this.#sysctls = new ConntrackSysctls(place);
    this.#commands = new CommandSocket({ ...place, batchMessagesMax: 1 });
    this.#dumper = new Dumper(place, {
      onMalformed: () => this.onMalformed(),
      metrics: null,
    });
    this.#smallTable = new SmallTable({ ...place, isReadOnly: options.isReadOnly === true });
    this.#probes = new HookProbes(place, this.#commands);
  }

  /** For the `ThreadKernel` of the same table. */
  get threadOptions(): ThreadKernelOptions {
    return {
      ...this.#options,
      hostPortIds: [this.#commands.portId, this.#smallTable.portId],
      passDestination: syntheticDestination,
    };
  }

  /** Call it before the `ThreadKernel` listens. @throws {SysctlError} */
  applySettings(): void {
    this.#wantEventsOfAll();
    this.#excuseAllWindows();
  }

  /** Entries that are created from now on are found without a walk of the table. @throws {NetlinkError} */
  noteNewEntries(): void {
    this.#smallTable.listen();
  }

  /** Logs a warning if the kernel granted less than is configured. */
  checkEventBuffer(grantedBytes: number): void {
    if (grantedBytes >= this.#options.eventBufferBytes) return;
    this.#logger.warn(
      { configuredBytes: this.#options.eventBufferBytes, grantedBytes },
      'The event buffer is smaller than kernel.eventBufferBytes, so bursts of new flows will overrun it. In a user namespace, net.core.rmem_max limits it. Raise net.core.rmem_max on the host, then restart raftwalld.',
    );
  }

  /**
   * Flows born while nobody listens must emit as well, which they do not with 2, the kernel's default. A sandboxed service may
   * not write the setting and finds it as its unit has set it.
   */
  #wantEventsOfAll(): void {
    if (this.#sysctls.read('nf_conntrack_events') === 1) return;
    this.#sysctls.write('nf_conntrack_events', 1);
  }

  /**
   * While addresses move, a firewall may see one direction of a connection alone, before any log could say so
   * (docs/internals/windows.md). If a sandbox forbids the write, the host checks report the setting.
   */
  #excuseAllWindows(): void {
    const setting = 'nf_conntrack_tcp_be_liberal';
    if (this.#options.tcpWindowTracking !== 'liberal' || this.#sysctls.read(setting) === 1) return;
    try {
      this.#sysctls.write(setting, 1);
    } catch (error) {
      if (!(error instanceof SysctlError) || error.code !== 'NETLINK_SYSCTL_DENIED') throw error;
    }
  }

  async dump(onPage: PageReader, rest?: Rest): Promise<{ interrupted: boolean }> {
    const delivery = new DumpDelivery(onPage);
    try {
      const restIfAlone: Rest = () => (this.#dumps.waiting === 0 ? rest?.() : undefined);
      const result = await this.#read((page) => delivery.take(page), restIfAlone);
      await delivery.done();
      return result;
    } catch (error) {
      delivery.abandon();
      throw error;
    }
  }

  /** A dump whose entries have their ids. The cell is reused. */
  async scan(visit: (entry: ConntrackEntry) => void): Promise<void> {
    await this.#read((page) => {
      while (page.next()) visit(page.entry);
    });
  }

  #read(onPage: (page: EntryPage) => void, rest?: Rest): Promise<{ interrupted: boolean }> {
    return this.#dumps.take(() => this.#smallTable.read(this.#dumper, onPage, rest));
  }

  /** The caller stops it. */
  newLookup(): EntryLookup {
    return new EntryLookup(placeOf(this.#options));
  }

  async dumpExpectations(found: (expectation: ExpectationFields) => void): Promise<void> {
    await this.#dumps.take(() => this.#dumper.dumpExpectations(found));
  }

  count(): number {
    return this.#sysctls.read('nf_conntrack_count');
  }

  countMax(): number {
    return this.#sysctls.read('nf_conntrack_max');
  }

  forwardedPackets(): number {
    return forwardedPackets(this.#options.namespace);
  }

  undeliveredPackets(): number {
    return undeliveredPackets(this.#options.namespace);
  }

  timeouts(): KernelTimeouts {
    return readKernelTimeouts(this.#sysctls);
  }

  hooks(): Promise<KernelHooks> {
    const hooks = this.#probing.then(() => this.#probes.look());
    this.#probing = hooks.catch(() => undefined);
    return hooks;
  }

  async close(): Promise<void> {
    await this.#dumper.stop();
    this.#smallTable.close();
    this.#commands.close();
    this.#probes.close();
  }
}
