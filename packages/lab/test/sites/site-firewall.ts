import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { keepalivedConfig, type PlacedAddress } from '@raftwall/keepalived';
import { firewallAddresses, type Namespace, type Topology } from '../../src/index.ts';
import { KeepalivedDaemon } from '../../src/keepalived-daemon.ts';
import { killNow } from '../../src/namespace.ts';
import { RaftwallDaemon } from '../../src/raftwall-daemon.ts';
import { ARRIVAL_PORTS, type Site } from './site.ts';

/** What all firewalls of a running site share. */
export interface SiteState {
  readonly site: Site;
  readonly topology: Topology;
  readonly directory: string;
  vips: readonly string[];
  /** Once the sessions are open, new flows are dropped, except SYNs to `ARRIVAL_PORTS`: a session goes on only if its entry was replicated. */
  admitsNewFlows: boolean;
}

/** One firewall of a site: its machine, rules, keepalived and raftwalld. */
export class SiteFirewall {
  readonly id: string;
  readonly keepalived: KeepalivedDaemon;
  readonly raftwall: RaftwallDaemon;
  readonly runDirectory: string;
  readonly #index: number;
  readonly #state: SiteState;
  readonly #stateDirectory: string;
  namespace!: Namespace;
  powered = false;

  constructor(index: number, state: SiteState) {
    const { site } = state;
    this.id = `fw${index}`;
    this.#index = index;
    this.#state = state;
    const [runDirectory, stateDirectory, dataDirectory] = ['run', 'keepalived', 'data'].map(
      (name) => join(state.directory, this.id, name),
    ) as [string, string, string];
    this.runDirectory = runDirectory;
    this.#stateDirectory = stateDirectory;
    const common = { index, runDirectory, stateDirectory, ipv6: false, mode: 'follow' } as const;
    this.keepalived = new KeepalivedDaemon({
      ...{ ...common, secondPriority: null, firstPairStays: false },
      ...{ notifies: true, checksLiveness: true, config: () => this.#keepalivedConf() },
    });
    const virtualAddresses = site.vips.map((vip) => placed(vip).address);
    this.raftwall = new RaftwallDaemon({
      ...{ ...common, dataDirectory, members: site.priorities.length, join: false },
      ...{ timing: 'default', tls: null, environment: {}, twoPairs: false, witness: false },
      ...{ capture: site.capture, kernel: {}, node: {} },
      cluster: { virtualAddresses, ...site.cluster },
    });
  }

  /** Makes the machine, or a new one after a power loss. No daemon runs yet. */
  async boot(): Promise<void> {
    const { topology, site } = this.#state;
    if (this.namespace !== undefined)
      await topology.removeFirewall(this.#index, this.namespace, true);
    // As systemd-tmpfiles does.
    rmSync(join(this.#stateDirectory, 'ready'), { force: true });
    this.namespace = await topology.addFirewall(this.#index);
    await this.namespace.exec('sh', ['-e'], { input: this.#filled(site.firewall) });
    await this.loadRules();
    this.powered = true;
  }

  startDaemons(): void {
    this.raftwall.start(this.namespace);
    this.keepalived.start(this.namespace);
  }

  async loadRules(): Promise<void> {
    const { site, admitsNewFlows } = this.#state;
    const states = `established,related${admitsNewFlows ? ',new' : ''}`;
    const input = `flush ruleset
      table inet site {
        chain forward { type filter hook forward priority filter; policy drop; ct state ${states} accept;
          tcp dport { ${ARRIVAL_PORTS.join(', ')} } tcp flags == syn ct state new accept; }
        ${this.#filled(site.rules)}
      }`;
    await this.namespace.exec('nft', ['-f', '-'], { input });
  }

  async powerLoss(): Promise<void> {
    await this.#state.topology.setLinks(this.#index, 'down');
    killNow(await this.namespace.pids());
    killNow(await this.namespace.pids());
    this.powered = false;
  }

  #filled(text: string): string {
    return text.replaceAll('$N', String(this.#index));
  }

  #keepalivedConf(): string {
    const { site, vips } = this.#state;
    const text = keepalivedConfig({
      ...{ mode: 'follow', index: this.#index, advertIntervalMs: 300, firstRouterId: 51 },
      fifo: join(this.#stateDirectory, 'fifo'),
      groups: [
        {
          ...{ kind: 'GROUP', name: 'G1', trackFile: join(this.#stateDirectory, 'ready') },
          ...{ addresses: vips.map(placed), priority: site.priorities[this.#index - 1]! },
        },
      ],
    }).replace(
      /^ +interface (\S+)$/gm,
      (line, device) => `${line}\n${this.#instanceLines(device)}`,
    );
    // With `dev`, keepalived would put the address beside the virtual MAC's interface.
    return site.instance.includes('use_vmac') ? text.replace(/ dev \S+$/gm, '') : text;
  }

  #instanceLines(device: string): string {
    const { instance, priorities } = this.#state.site;
    const addressOf = (index: number) =>
      firewallAddresses(index)[device === 'eth1' ? 'left' : 'right'];
    const peers = priorities.map((_, at) => at + 1).filter((index) => index !== this.#index);
    return instance
      .replace('$OWN', addressOf(this.#index))
      .replace('$PEERS', peers.map(addressOf).join('\n'));
  }
}

/** From `ADDRESS/LENGTH dev DEVICE`. */
function placed(vip: string): PlacedAddress {
  const [address = '', prefixLength, , device = ''] = vip.split(/[/ ]/);
  return { address, prefixLength: Number(prefixLength), device };
}
