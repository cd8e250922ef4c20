import { Cluster } from '../cluster.ts';
import { conntrackView } from '../conntrack-view.ts';
import { Conntrackd } from '../conntrackd.ts';
import { type Fault, OUTAGE_MS } from '../faults/fault.ts';
import type { Firewall } from '../firewall.ts';
import { seedFlows } from '../flow-seeder.ts';
import { waitFor } from '../wait.ts';
import { type CellOptions, SEEDED_FLOWS } from './cell.ts';
import { CellTraffic, type TrafficResult } from './cell-traffic.ts';

/** Measures a fault on two firewalls with conntrackd. @returns null if the fault does not apply to it */
export async function measureControl(
  options: Pick<CellOptions, 'fault' | 'role' | 'outageMs'>,
): Promise<TrafficResult | null> {
  const { fault, role, outageMs = OUTAGE_MS } = options;
  if (fault.control === undefined) return null;
  const inject = fault.control === 'same' ? fault.inject : fault.control;
  const cluster = await Cluster.create({
    firewalls: 2,
    replication: false,
    checksLiveness: false,
    notifies: false,
  });
  return cluster.use(async () => {
    await fault.prepare?.(cluster);
    await cluster.start();
    const pair = new Pair(cluster, fault);
    await pair.startDaemons();
    const traffic = await CellTraffic.open(cluster);
    const master = await pair.waitMaster();
    await seedFlows(master.namespace, { count: SEEDED_FLOWS, directory: cluster.directory });
    await pair.waitReplicated();
    await traffic.keepOpening(false);
    const victim = role === 'active' ? master : pair.peerOf(master);
    const mend = await traffic.suffer(() =>
      inject({ cluster, victim, outageMs }, pair.daemons.get(victim)!),
    );
    await mend();
    await pair.startDaemons();
    await pair.waitMaster();
    await traffic.settle();
    return await traffic.result(false);
  });
}

/** Both conntrackds, with the work of their service manager and of keepalived's notify script. */
class Pair {
  readonly daemons = new Map<Firewall, Conntrackd>();
  readonly #cluster: Cluster;
  readonly #fault: Fault;

  constructor(cluster: Cluster, fault: Fault) {
    this.#cluster = cluster;
    this.#fault = fault;
    for (const firewall of cluster.firewalls) {
      // As a notify script, it fails without effect while the daemon is down.
      firewall.on(
        'virtualAddress',
        (isMaster) => void this.#resync(firewall, isMaster).catch(() => undefined),
      );
    }
  }

  peerOf(firewall: Firewall): Firewall {
    return this.#cluster.firewalls.find((it) => it !== firewall)!;
  }

  /** Starts those that do not run. Each requests its peer's flows, as with `StartupResync`. */
  async startDaemons(): Promise<void> {
    for (const firewall of this.#cluster.firewalls) {
      if (this.daemons.get(firewall)?.running) continue;
      const environment = this.#fault.cluster?.environment?.(firewall.directory);
      const daemon = await Conntrackd.start(firewall, this.peerOf(firewall), environment);
      this.daemons.set(firewall, daemon);
      await daemon.command('-n');
    }
  }

  waitMaster(): Promise<Firewall> {
    return waitFor('one firewall with conntrackd has the VIPs', () => {
      const masters = this.#cluster.firewalls.filter((it) => it.holdsVirtualAddress);
      return masters.length === 1 ? masters[0]! : null;
    });
  }

  async waitReplicated(): Promise<void> {
    await waitFor('conntrackd has replicated the sessions', async () => {
      const views = await Promise.all(
        this.#cluster.firewalls.map((it) => conntrackView(it.namespace)),
      );
      const [first, second] = views.map(
        (lines) => lines.filter((line) => line.includes('ESTABLISHED')).length,
      );
      return first === second || null;
    });
  }

  /** The resyncs of conntrack-tools' primary-backup.sh. Without an external cache there is nothing to commit or purge. */
  async #resync(firewall: Firewall, isMaster: boolean): Promise<void> {
    for (const option of isMaster ? ['-R', '-B'] : ['-n'])
      await this.daemons.get(firewall)?.command(option);
  }
}
