import { join } from 'node:path';
import { ClusterAuthority } from './cluster-authority.ts';
import { LabError } from './errors.ts';
import { Firewall, type OwnSetup } from './firewall.ts';
import type { RaftTiming, StatusView, VrrpMode } from './raftwall-daemon.ts';
import type { RulesetOptions } from './ruleset.ts';
import { Site, type SiteOptions, type SiteParts } from './site.ts';
import { waitFor } from './wait.ts';
import { Witness } from './witness.ts';

/** What a cluster of the lab is made of. */
export interface ClusterOptions extends SiteOptions {
  /** Number of firewalls. Default 3. */
  readonly firewalls?: number;
  /** One more member that votes and carries no traffic. Default false. */
  readonly witness?: boolean;
  /** false: firewalls with keepalived alone. Default true. */
  readonly replication?: boolean;
  /** Default `follow`. */
  readonly mode?: VrrpMode;
  /** `cluster.timing` of raftwalld's configuration. Default `default`. */
  readonly timing?: RaftTiming;
  /** `vrrp.fastFailover`. Default false. */
  readonly fastFailover?: boolean;
  /** Whether the members prove by certificates who they are. Default false. */
  readonly tls?: boolean;
  /** With `tls`: the members have the CA's key, as after `init`, and so they serve tokens. Default false. */
  readonly hasCaKey?: boolean;
  /** What each raftwalld finds in its environment, by its firewall's directory. Default: nothing special. */
  readonly environment?: (directory: string) => Readonly<Record<string, string>>;
  readonly rules?: RulesetOptions;
  /** A second pair of virtual addresses, at home on the second firewall, and a second host that uses it. Default false. */
  readonly twoPairs?: boolean;
  /** The first pair stays with who has it, however fit another firewall is (`nopreempt`), but when that says FAULT or nothing. Default false. */
  readonly firstPairStays?: boolean;
  /** false: every line that keepalived would write into the FIFO is lost. Default true. */
  readonly notifies?: boolean;
  /** false: a daemon that is silent keeps the addresses for ever. Default true. */
  readonly checksLiveness?: boolean;
  /** Section `capture` of raftwalld's configuration. Default: empty. */
  readonly capture?: object;
  /** Section `replication` of raftwalld's configuration. Default: none, as release 0.1.0 needs. */
  readonly replicationModes?: object;
  /** Section `kernel` of the configuration of each firewall, by its number from 1. Default: empty. */
  readonly kernel?: (index: number) => object;
  /** Settings of every firewall's kernel, names written with dots. */
  readonly sysctls?: Readonly<Record<string, number>>;
  /** More of section `node` of raftwalld's configuration. Default: nothing. */
  readonly node?: object;
  /** More of section `api`. Default: nothing. */
  readonly api?: object;
  /** Whole sections that are added to the configuration of each firewall; `undefined` removes one. */
  readonly sections?: object;
  /** By the firewall's number. Default: the rules of the test case, and a generated keepalived.conf. */
  readonly ownSetup?: (index: number) => OwnSetup;
}

const FIREWALLS = 3;
const READY_SECONDS = 60;

/** A site whose firewalls are network namespaces. */
export class Cluster extends Site {
  /** Who vouches for the members; null: they trust their link. */
  readonly authority: ClusterAuthority | null;
  readonly witness: Witness | null;
  readonly #options: ClusterOptions;
  readonly #replication: boolean;
  readonly #firewalls: Firewall[];
  /** Number of members that the configuration names. */
  readonly #founders: number;
  #joined = 0;

  private constructor(parts: SiteParts, options: ClusterOptions) {
    super(parts, options);
    const firewalls = options.firewalls ?? FIREWALLS;
    this.#options = options;
    this.#founders = firewalls + (options.witness ? 1 : 0);
    this.#replication = options.replication ?? true;
    const pki = join(parts.directory, 'pki');
    this.authority = options.tls === true ? ClusterAuthority.create(pki, options.hasCaKey) : null;
    this.#firewalls = Array.from({ length: firewalls }, (_, i) => this.#makeFirewall(i + 1, false));
    this.witness = options.witness ? this.#makeWitness(this.#founders, options) : null;
  }

  get firewalls(): readonly Firewall[] {
    return this.#firewalls;
  }

  /** Makes one more machine, of which the others do not know yet; no daemon runs on it. */
  async addFirewall(): Promise<Firewall> {
    this.#joined += 1;
    const firewall = this.#makeFirewall(this.#founders + this.#joined, true);
    await firewall.boot();
    this.#firewalls.push(firewall);
    return firewall;
  }

  /** Makes the machines and wires; no daemon runs yet. */
  static create(options: ClusterOptions = {}): Promise<Cluster> {
    return Site.build(async (parts) => {
      const cluster = new Cluster(parts, options);
      await Promise.all(cluster.firewalls.map((firewall) => firewall.boot()));
      await cluster.witness?.boot();
      return cluster;
    });
  }

  /** Creates a cluster for one scenario: see {@link Site.use}. */
  static async use<Value>(
    options: ClusterOptions,
    scenario: (cluster: Cluster) => Promise<Value>,
  ): Promise<Value> {
    const cluster = await Cluster.create(options);
    return cluster.use(scenario);
  }

  /** The firewall of that name. @throws {LabError} If there is none. */
  firewall(id: string): Firewall {
    const found = this.firewalls.find((firewall) => firewall.id === id);
    if (found === undefined) throw new LabError('LAB_PROCESS_ENDED', `no firewall ${id}`);
    return found;
  }

  /** Those with power. */
  get powered(): Firewall[] {
    return this.firewalls.filter((firewall) => firewall.powered);
  }

  /** The one with the left virtual address, or null. */
  get holder(): Firewall | null {
    return this.powered.find((firewall) => firewall.holdsVirtualAddress) ?? null;
  }

  /**
   * Starts all daemons so that one firewall holds the virtual addresses and all are ready: the first one, but in `strict` the one
   * that leads.
   * @param readySeconds how long they may take to become ready
   */
  async start(readySeconds = READY_SECONDS): Promise<void> {
    for (const firewall of this.firewalls) firewall.startRaftwall();
    this.witness?.start();
    if (this.#options.mode === 'strict') await this.#startStrict(readySeconds);
    else await this.#startFirst(readySeconds);
    const ready = this.#replication ? ', all members are ready' : '';
    this.timeline.note(`${this.firewalls.length} firewalls run${ready}`);
  }

  async #startFirst(readySeconds: number): Promise<void> {
    const [first, ...others] = this.firewalls;
    first!.startKeepalived();
    await first!.keepalived.waitForState('MASTER');
    await this.#waitInSync(readySeconds);
    if (this.#options.mode === 'lead') await this.#waitCalm(first!);
    // The others only now: the first one that is ready has the higher priority and would take over.
    for (const firewall of others) firewall.startKeepalived();
    await Promise.all(others.map((firewall) => firewall.keepalived.waitForState('BACKUP')));
  }

  async #startStrict(readySeconds: number): Promise<void> {
    await this.waitReady(readySeconds);
    for (const firewall of this.firewalls) firewall.startKeepalived();
    const holder = await this.waitActive();
    await this.#waitInSync(readySeconds);
    const others = this.firewalls.filter((firewall) => firewall !== holder);
    await Promise.all(others.map((firewall) => firewall.keepalived.waitForState('FAULT')));
  }

  /** Standbys may be ready before the first activation, and are not ready again until the active node's first resync has given a coverage. */
  async #waitInSync(readySeconds: number): Promise<void> {
    if (!this.#replication) return;
    const isCounted = async (): Promise<true | null> => {
      const all = await Promise.all(this.firewalls.map(({ raftwall }) => raftwall.status()));
      return all.every(({ coverage }) => coverage !== null) || null;
    };
    await waitFor('every member has the coverage', isCounted, { timeoutMs: readySeconds * 1000 });
    await this.waitReady(readySeconds);
  }

  /** Waits until it leads and says so to VRRP. */
  async #waitCalm(firewall: Firewall): Promise<void> {
    await waitFor(`${firewall.id} leads calmly`, async () =>
      (await firewall.raftwall.status()).vrrp?.trackFileValue === 2 ? true : null,
    );
  }

  /** Waits until raftwalld is ready on all firewalls that have power. */
  async waitReady(timeoutSeconds = READY_SECONDS): Promise<void> {
    if (!this.#replication) return;
    await Promise.all(this.powered.map((firewall) => firewall.raftwall.waitReady(timeoutSeconds)));
  }

  /** Waits until another firewall than `loser` holds the virtual addresses. With equal priorities
   * two may for a moment, so who it is in the end, {@link holder} says later. */
  async waitTakeover(loser: Firewall): Promise<void> {
    await waitFor(
      `another firewall than ${loser.id} holds the virtual addresses`,
      () => (this.powered.some((one) => one !== loser && one.holdsVirtualAddress) ? true : null),
      { intervalMs: 10 },
    );
  }

  /** The status of all members with power, by their names; those that do not answer are left out. */
  async statuses(): Promise<Map<string, StatusView>> {
    const answers = await Promise.allSettled(
      this.powered.map((firewall) => firewall.raftwall.status()),
    );
    const found = answers.flatMap((answer) =>
      answer.status === 'fulfilled' ? [answer.value] : [],
    );
    return new Map(found.map((status) => [status.node, status]));
  }

  /** Waits until one firewall alone holds the virtual addresses and is the active node in the eyes
   * of every member with power. @returns it */
  waitActive(): Promise<Firewall> {
    return waitFor('the holder of the virtual addresses is the active node', async () => {
      const all = await this.statuses();
      const holders = this.powered.filter((firewall) => firewall.holdsVirtualAddress);
      const [holder] = holders;
      if (holder === undefined || holders.length > 1 || all.size !== this.powered.length)
        return null;
      return [...all.values()].every((status) => status.active === holder.id) ? holder : null;
    });
  }

  /** Packets that rule 5 has logged, over all firewalls with power. */
  async invalidPackets(): Promise<number> {
    const all = await Promise.all(this.powered.map((firewall) => firewall.invalidCounters()));
    return all.reduce((sum, counters) => sum + counters.forward, 0);
  }

  #makeWitness(members: number, options: ClusterOptions): Witness {
    const { rules, twoPairs = false, timing = 'default' } = options;
    const directory = join(this.directory, `fw${members}`);
    const ipv6 = rules?.ipv6 ?? false;
    return new Witness(
      { index: members, members, directory, ipv6, twoPairs, timing },
      this.topology,
    );
  }

  #makeFirewall(index: number, isJoining: boolean): Firewall {
    const options = this.#options;
    const firewall = new Firewall(
      {
        ...{ index, members: this.#founders, join: isJoining },
        mode: options.mode ?? 'follow',
        timing: options.timing ?? 'default',
        tls: this.authority?.issue(`fw${index}`) ?? null,
        environment: options.environment ?? (() => ({})),
        directory: join(this.directory, `fw${index}`),
        rules: options.rules ?? {},
        twoPairs: options.twoPairs ?? false,
        fastFailover: options.fastFailover ?? false,
        firstPairStays: options.firstPairStays ?? false,
        notifies: options.notifies ?? true,
        checksLiveness: options.checksLiveness ?? true,
        capture: options.capture ?? {},
        replicationModes: options.replicationModes,
        kernel: options.kernel?.(index) ?? {},
        sysctls: options.sysctls ?? {},
        node: options.node ?? {},
        api: options.api ?? {},
        sections: options.sections ?? {},
        replication: this.#replication,
        ownSetup: options.ownSetup?.(index),
      },
      this.topology,
    );
    firewall.on('virtualAddress', (present) => this.timeline.virtualAddress(firewall.id, present));
    return firewall;
  }
}
