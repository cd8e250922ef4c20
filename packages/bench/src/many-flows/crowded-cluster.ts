import { tmpdir } from 'node:os';
import { Cluster, type Firewall, waitFor } from '@raftwall/lab';
import { repliedFlows } from '../load/flow-set.ts';
import { FlowTraffic } from '../load/flow-traffic.ts';
import { raiseKernelCapacity } from '../load/kernel-capacity.ts';
import { type MachineFacts, machineFacts } from '../report/machine.ts';

const flowsPerSecond = 30_000;
const fillTimeoutMs = 120_000;
/** Kernels that hold the flows at most: three members and one that joins. */
const kernels = 4;

/** Three firewalls of the lab with raftwall. */
export class CrowdedCluster {
  /** Before the cluster was started. */
  readonly machine: MachineFacts;
  readonly cluster: Cluster;
  readonly active: Firewall;
  readonly traffic: FlowTraffic;
  readonly #restoreKernel: () => void;

  private constructor(
    machine: MachineFacts,
    cluster: Cluster,
    active: Firewall,
    restoreKernel: () => void,
  ) {
    this.machine = machine;
    this.cluster = cluster;
    this.active = active;
    this.traffic = new FlowTraffic(namespaceOf(active));
    this.#restoreKernel = restoreKernel;
  }

  /** Starts it without flows, on a machine with room for so many in each kernel. */
  static async start(flows: number): Promise<CrowdedCluster> {
    const restoreKernel = raiseKernelCapacity(flows, kernels);
    const machine = machineFacts(tmpdir());
    const cluster = await Cluster.create();
    try {
      await cluster.start();
      const active = await cluster.waitActive();
      // The flows of a load beside them are to be replicated as well.
      await active.raftwall.command(['flows', 'limit', String(2 * flows)]);
      return new CrowdedCluster(machine, cluster, active, restoreKernel);
    } catch (error) {
      cluster.remove();
      restoreKernel();
      throw error;
    }
  }

  get standbys(): readonly Firewall[] {
    return this.cluster.firewalls.filter((firewall) => firewall !== this.active);
  }

  /** Has so many flows come into being on the active firewall, and waits until all standbys have them. */
  async fill(flows: number): Promise<void> {
    await this.traffic.create({ flowsPerSecond, flows, isClosing: false });
    for (const standby of this.standbys) await this.waitWhole(standby, fillTimeoutMs);
  }

  /** Waits until that kernel lacks no replied flow of the active one; the load must have stopped. */
  async waitWhole(firewall: Firewall, timeoutMs: number): Promise<void> {
    const expected = await repliedFlows(namespaceOf(this.active));
    await waitFor(
      `${firewall.id} has ${expected.size} flows`,
      async () => {
        const missing = expected.missingIn(await repliedFlows(namespaceOf(firewall)));
        return missing === 0 ? true : null;
      },
      { timeoutMs, intervalMs: 500 },
    );
  }

  /** @throws {Error} If the addresses have moved: the load goes into a standby then, and what is measured means nothing. */
  async assertActiveStayed(): Promise<void> {
    const { id } = await this.cluster.waitActive();
    if (id !== this.active.id) throw new Error(`${id} has taken over from ${this.active.id}`);
  }

  async remove(): Promise<void> {
    await this.traffic.end();
    this.cluster.remove();
    this.#restoreKernel();
  }
}

/** Path of a firewall's network namespace. */
export function namespaceOf({ namespace }: Firewall): string {
  return `/run/netns/${namespace.name}`;
}

/** Milliseconds until the daemon of a firewall says that it is ready. */
export async function readyMs(firewall: Firewall, timeoutMs: number): Promise<number> {
  const startMs = performance.now();
  const probe = async (): Promise<true | null> =>
    (await firewall.raftwall.status()).ready ? true : null;
  await waitFor(`${firewall.id} is ready`, probe, { timeoutMs, intervalMs: 100 });
  return performance.now() - startMs;
}
