import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  Cluster,
  type ClusterOptions,
  Disk,
  type Firewall,
  olderTree,
  reniceThreads,
  waitFor,
} from '@raftwall/lab';
import { isRaftwall, type Options, type Side } from '../benchmark.ts';
import { parseCache } from '../load/conntrackd-output.ts';
import { type FlowSet, repliedFlows } from '../load/flow-set.ts';
import { FlowTraffic } from '../load/flow-traffic.ts';
import { kernelEntries } from '../load/kernel-capacity.ts';
import { cpuUsOfChildren, cpuUsWithChildren } from '../load/process-cpu.ts';
import { threadCpuUs, threadsText } from '../load/thread-cpu.ts';
import { mean } from '../report/statistics.ts';
import { ConntrackdDaemon } from './conntrackd-daemon.ts';
import { launcherEnvironment, profileRequest } from './launcher.ts';
import { release } from './release.ts';

export interface LabOptions extends Options {
  /** Start keepalived beside conntrackd too, for real packets or a failover. */
  readonly needsVips?: boolean;
  /** Give each raftwalld its own file system. */
  readonly needsDisks?: boolean;
  readonly cluster?: ClusterOptions;
  /** Runs before the daemons start. */
  readonly prepare?: (lab: Lab) => Promise<void>;
}

/** The result of some work, and the daemons' CPU during it. */
interface Observed<Value> {
  readonly value: Value;
  readonly activeUs: number;
  /** The mean of the standbys. */
  readonly standbyUs: number;
  /** Of the busiest disk; 0 unless the lab has its own. */
  readonly gigabytesPerDay: number;
}

/** The firewalls of one side, with their daemons running. The first one is active. */
export class Lab {
  readonly cluster: Cluster;
  readonly active: Firewall;
  readonly standbys: readonly Firewall[];
  readonly disks: Disk[] = [];
  readonly #side: Side;
  readonly #options: LabOptions;
  readonly #conntrackds = new Map<Firewall, ConntrackdDaemon>();
  #traffic: FlowTraffic | null = null;

  private constructor(cluster: Cluster, side: Side, options: LabOptions) {
    this.cluster = cluster;
    this.active = cluster.firewalls[0]!;
    this.standbys = cluster.firewalls.slice(1);
    this.#side = side;
    this.#options = options;
  }

  /** Starts a lab for `work`, and removes it afterwards. */
  static async use<Value>(
    side: Side,
    options: LabOptions,
    work: (lab: Lab) => Promise<Value>,
  ): Promise<Value> {
    const ours: ClusterOptions = {
      replicationModes: { default: side === 'sync' ? 'sync' : 'async' },
      capture: side === 'gather' ? { gatherMs: 10 } : {},
      environment: (directory) => launcherEnvironment(directory, options.profile !== null),
    };
    const cluster = await Cluster.create({
      sysctls: { 'net.netfilter.nf_conntrack_events': 1 },
      ...(isRaftwall(side) ? { ...ours, tls: true } : { replication: false, firewalls: 2 }),
      ...options.cluster,
    });
    return cluster.use(async () => {
      const lab = new Lab(cluster, side, options);
      // connect() becomes slow when half of the ports are in use.
      await cluster.topology.hostA.sysctl({ 'net.ipv4.ip_local_port_range': '10000 65000' });
      await options.prepare?.(lab);
      await (isRaftwall(side) ? lab.#startRaftwall() : lab.#startOther());
      return work(lab).finally(() => lab.#traffic?.end());
    });
  }

  /** Creates flows in the active kernel, without packets. */
  get traffic(): FlowTraffic {
    this.#traffic ??= new FlowTraffic(namespaceOf(this.active));
    return this.#traffic;
  }

  /** Of the daemons that have power, in the order of their firewalls. */
  get pids(): number[] {
    if (this.#side === 'none') return [];
    return this.#powered.map((it) => (this.#conntrackds.get(it) ?? it.raftwall).pid);
  }

  /** The CPU that keepalived's liveness script has used so far, as the mean of the firewalls. conntrackd has no such script. */
  get scriptUs(): number {
    if (!isRaftwall(this.#side)) return 0;
    return mean(this.#powered.map(({ keepalived }) => cpuUsOfChildren(keepalived.pids[0]!)));
  }

  get #powered(): Firewall[] {
    return [this.active, ...this.standbys].filter((it) => it.powered);
  }

  /** Only for the sides `conntrackd` and `cache`. */
  conntrackdOf(firewall: Firewall): ConntrackdDaemon {
    return this.#conntrackds.get(firewall)!;
  }

  /** Measures the daemons' CPU during `work`, and serves `--threads` and `--profile`. */
  async observe<Value>(label: string, work: () => Promise<Value>): Promise<Observed<Value>> {
    const { pids } = this;
    await this.#toggleProfilers(label);
    const [before, threads] = [pids.map(cpuUsWithChildren), pids.map(threadCpuUs)];
    const [written, startMs] = [this.disks.map((it) => it.bytesWritten), performance.now()];
    const value = await work();
    const bytes = Math.max(0, ...this.disks.map((it, at) => it.bytesWritten - written[at]!));
    const gigabytesPerDay = (bytes * 86_400_000) / (performance.now() - startMs) / 1e9;
    const [activeUs, ...others] = pids.map((pid, at) => cpuUsWithChildren(pid) - before[at]!);
    for (const [at, pid] of this.#options.threads ? pids.entries() : []) {
      console.error(`  ${label}, ${this.#powered[at]!.id}: ${threadsText(pid, threads[at]!)}`);
    }
    await this.#toggleProfilers(label);
    return {
      value,
      gigabytesPerDay,
      activeUs: activeUs!,
      standbyUs: others.reduce((sum, us) => sum + us, 0) / others.length,
    };
  }

  /** @throws {Error} If the VIPs have moved, because the load then went to a standby. */
  assertNoFailover(): void {
    if (isRaftwall(this.#side) && this.cluster.holder !== this.active) {
      throw new Error(
        `${this.active.id} lost the VIPs during the measurement:\n${this.cluster.timeline}`,
      );
    }
  }

  /** The replied flows of {@link traffic} on each standby, in its kernel or its external cache. Without a daemon there is no standby. */
  replicated(): Promise<FlowSet[]> {
    const read = async (standby: Firewall): Promise<FlowSet> =>
      this.#side === 'cache'
        ? parseCache(await this.conntrackdOf(standby).command(['-e', 'ct']))
        : repliedFlows(namespaceOf(standby));
    return Promise.all(this.#side === 'none' ? [] : this.standbys.map(read));
  }

  /** A further firewall with this side's raftwalld, which is not started. */
  async addFirewall(): Promise<Firewall> {
    const firewall = await this.cluster.addFirewall();
    await this.#install(firewall);
    return firewall;
  }

  /** Cuts the active firewall's power. @returns the next MASTER, as soon as it has the VIPs */
  async failOver(): Promise<Firewall> {
    await this.active.powerLoss();
    return waitFor('a standby has the VIPs', () => this.cluster.holder, { intervalMs: 1 });
  }

  /** After a failover, waits until the daemons have written all their flows to the kernels. */
  async finishFailover(): Promise<void> {
    if (this.#side === 'cache') await this.conntrackdOf(this.standbys[0]!).command(['-c', 'ct']);
    if (!isRaftwall(this.#side)) return;
    if (this.standbys.length === 1) return await this.#awaitSteadyKernel(this.standbys[0]!);
    await this.cluster.waitActive();
    await waitFor('the remaining firewalls are in sync', async () => {
      const all = await Promise.all(this.standbys.map(({ raftwall }) => raftwall.status()));
      const commitIndex = Math.max(...all.map((status) => status.commitIndex));
      return all.every(({ ready, kernelIndex }) => ready && kernelIndex >= commitIndex) || null;
    });
  }

  /** Without a quorum, no index shows that a firewall has written all that it has received. */
  async #awaitSteadyKernel(firewall: Firewall): Promise<void> {
    let entries = -1;
    const isSteady = (): true | null => {
      const before = entries;
      entries = kernelEntries(namespaceOf(firewall));
      return entries <= before || null;
    };
    await waitFor(`the kernel of ${firewall.id} gets no more flows`, isSteady, { intervalMs: 500 });
  }

  async #startRaftwall(): Promise<void> {
    if (this.#options.needsDisks) this.disks.push(...(await Disk.mountAll(this.cluster)));
    for (const firewall of this.cluster.firewalls) await this.#install(firewall);
    await this.cluster.start();
    for (const firewall of this.cluster.firewalls) reniceThreads(firewall);
    await this.cluster.waitActive();
    this.assertNoFailover();
  }

  async #install({ raftwall }: Firewall): Promise<void> {
    if (this.#side === 'release') raftwall.install(await olderTree(release.commit));
  }

  async #startOther(): Promise<void> {
    if (this.#side !== 'none') await this.#startConntrackd();
    if (this.#options.needsVips) await this.cluster.start();
  }

  async #startConntrackd(): Promise<void> {
    for (const firewall of this.cluster.firewalls) {
      this.#conntrackds.set(
        firewall,
        await ConntrackdDaemon.ofPair(firewall, this.#side !== 'cache'),
      );
    }
  }

  async #toggleProfilers(label: string): Promise<void> {
    const { profile } = this.#options;
    if (profile === null || !isRaftwall(this.#side)) return;
    mkdirSync(profile, { recursive: true });
    const toggle = async ({ id, directory, raftwall }: Firewall): Promise<void> => {
      const request = profileRequest(directory);
      writeFileSync(request, join(profile, `${label}-${this.#side}-${id}`));
      process.kill(raftwall.pid, 'SIGUSR2');
      await waitFor(`the profiler of ${id} answers`, () => !existsSync(request) || null);
    };
    await Promise.all(this.#powered.map(toggle));
  }
}

/** Path of a machine's network namespace. */
export function namespaceOf({ namespace }: Pick<Firewall, 'namespace'>): string {
  return `/run/netns/${namespace.name}`;
}
