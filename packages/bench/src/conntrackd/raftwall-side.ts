import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { setPriority } from 'node:os';
import { join } from 'node:path';
import { Cluster, type ClusterOptions, type Firewall, waitFor } from '@raftwall/lab';
import { type FlowSet, repliedFlows } from '../load/flow-set.ts';
import type { Side, SideNode } from './side.ts';

const settleMs = 60_000;
/** As in `raftwalld.service`. conntrackd gives itself real-time priority. */
const nice = { dataThread: -20, mainThread: -15, otherThreads: -10 } as const;

/** raftwall on three firewalls with keepalived, in mode `follow`. */
export class RaftwallSide implements Side {
  readonly isKernelFollowing = true;
  readonly #cluster: Cluster;
  readonly #active: Firewall;

  private constructor(cluster: Cluster, active: Firewall) {
    this.#cluster = cluster;
    this.#active = active;
  }

  /** @param profileDirectory Where each daemon leaves a CPU profile when it stops; null: nowhere. */
  static async start(
    profileDirectory: string | null = null,
    options: Pick<ClusterOptions, 'tls' | 'replicationModes'> = {},
  ): Promise<RaftwallSide> {
    const environment = profileDirectory === null ? {} : profiling(profileDirectory);
    const cluster = await Cluster.create({ ...options, environment: () => environment });
    try {
      await cluster.start();
      for (const { raftwall } of cluster.firewalls) prefer(raftwall.pid);
      return new RaftwallSide(cluster, await cluster.waitActive());
    } catch (error) {
      cluster.remove();
      throw error;
    }
  }

  get active(): SideNode {
    return nodeOf(this.#active);
  }

  get standbys(): readonly SideNode[] {
    return this.#others.map(nodeOf);
  }

  replicated(standby: SideNode): Promise<FlowSet> {
    return repliedFlows(standby.namespace);
  }

  async fail(): Promise<SideNode> {
    await this.#active.powerLoss();
    return nodeOf(
      await waitFor('a successor has the addresses', () => this.#cluster.holder, { intervalMs: 1 }),
    );
  }

  async takeOver(): Promise<void> {
    await this.#cluster.waitActive();
    await waitFor('the firewalls that are left are level', () => this.#levelOrNull(), {
      timeoutMs: settleMs,
    });
  }

  async remarks(): Promise<readonly string[]> {
    const text = await this.#active.raftwall.metrics();
    const overruns = /^raftwall_netlink_overruns_total.* (\d+)$/m.exec(text)?.[1];
    return overruns === undefined || overruns === '0' ? [] : [`${overruns} overruns`];
  }

  /** Ends the daemons in order, so that they can write their profiles. */
  async stop(): Promise<void> {
    await Promise.all(this.#cluster.firewalls.map((firewall) => firewall.stopDaemon()));
  }

  remove(): void {
    this.#cluster.remove();
  }

  get #others(): readonly Firewall[] {
    return this.#cluster.firewalls.filter((firewall) => firewall !== this.#active);
  }

  async #levelOrNull(): Promise<true | null> {
    const all = [...(await this.#cluster.statuses()).values()];
    const commitIndex = Math.max(...all.map((status) => status.commitIndex));
    const isLevel = all.every(({ ready, kernelIndex }) => ready && kernelIndex >= commitIndex);
    return isLevel && all.length === this.#others.length ? true : null;
  }
}

/** Gives a process the priority of raftwalld's service. On Linux each thread has its own. */
export function prefer(pid: number): void {
  for (const thread of readdirSync(`/proc/${pid}/task`).map(Number)) {
    const name = readFileSync(`/proc/${pid}/task/${thread}/comm`, 'utf8').trim();
    if (name === 'raftwall-data') setPriority(thread, nice.dataThread);
    else setPriority(thread, thread === pid ? nice.mainThread : nice.otherThreads);
  }
}

/** A `node` before all others that profiles: NODE_OPTIONS does not take --cpu-prof. */
function profiling(directory: string): { readonly PATH: string } {
  const programs = join(directory, 'bin');
  mkdirSync(programs, { recursive: true });
  const command = `exec ${process.execPath} --cpu-prof --cpu-prof-dir=${directory} "$@"`;
  writeFileSync(join(programs, 'node'), `#!/bin/sh\n${command}\n`, { mode: 0o755 });
  return { PATH: `${programs}:${process.env['PATH']}` };
}

function nodeOf({ namespace, raftwall }: Firewall): SideNode {
  return { namespace: `/run/netns/${namespace.name}`, pid: raftwall.pid };
}
