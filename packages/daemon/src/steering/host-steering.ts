import { isIP } from 'node:net';
import { type AddressMonitor, macText, PacketSocket, RouteLookup } from '@raftwall/netlink';
import {
  bucketOf,
  type PathFindings,
  type SteeringKernel,
  type SteeringLink,
  type SteeringRules,
  steeringEtherType,
  uncomparedGateways,
} from '@raftwall/replicator';
import { ipText, isLinkLocal, overlap, parsePrefix } from '../config/ip.ts';
import type { DaemonConfig } from '../config/options.ts';
import type { SteeringOptions } from '../config/steering-options.ts';
import { messageOf } from '../runtime/failure-text.ts';
import { runTool } from '../runtime/tool-output.ts';
import type { PlaceOf } from './expected-ties.ts';
import { PathWatch, type SteeringHost } from './path-watch.ts';
import { gatewaysOf, readRoutes, withInsideNetworks } from './routes.ts';
import { RuleKeeper, tryRules } from './rule-keeper.ts';
import type { RulesetInputs } from './ruleset.ts';

type Link = SteeringLink & RulesetInputs['links'][number];

const socketOptions = {
  etherType: steeringEtherType,
  patterns: [[]],
  packetBytesMax: 512,
  bufferBytes: 256 * 1024,
  packetsMax: 1_000,
};
const loopback = { index: 1, mac: '00:00:00:00:00:00' };
const vrrpMacPrefix = '00:00:5e:00:0';
const routesAgeMs = 500;
const rulesRemedy =
  'Check the version of nft, and the kernel modules nft_fwd_netdev, nft_fib_netdev, nft_fib_ipv4, nft_fib_ipv6, nft_hash, nft_dup_ipv4 and nft_dup_ipv6';

/** In a trial the node leaves the traffic alone. */
export function sidesOf({ kernel, steering }: DaemonConfig): SteeringOptions | null {
  return kernel.apply ? (steering ?? null) : null;
}

/** The interfaces, routes and rules of this machine, for steering. */
export class HostSteering implements SteeringKernel {
  links: readonly Link[] = [];
  gateways = uncomparedGateways;
  hasVips = false;
  findings: PathFindings = { tieSeconds: [], unsteered: null };
  readonly bucketOf = bucketOf;
  config: DaemonConfig;
  readonly sides: SteeringOptions;
  readonly #monitor: AddressMonitor;
  readonly #rules: RuleKeeper;
  readonly #paths: PathWatch;
  readonly #routes = new RouteLookup();
  /** By interface index. */
  readonly #sockets = new Map<number, PacketSocket>();
  #linkError: string | null = null;
  #outsideVips: readonly string[] = [];
  #insideNetworks: readonly string[] = [];
  #outside: { readonly of: string; readonly addresses: readonly string[] } | null = null;
  #readAtMs = Number.NEGATIVE_INFINITY;

  constructor(config: DaemonConfig, options: SteeringOptions, host: SteeringHost) {
    this.config = config;
    this.sides = options;
    this.#monitor = host.monitor;
    this.#rules = new RuleKeeper(host.logger);
    this.#paths = new PathWatch(options, host, (it) => this.#placeOf(it));
  }

  /** @returns null without steering @throws {Error} If it can never work here. */
  static async open(config: DaemonConfig, host: SteeringHost): Promise<HostSteering | null> {
    const sides = sidesOf(config);
    const steering = sides && new HostSteering(config, sides, host);
    try {
      if (steering) await steering.#start();
      return steering;
    } catch (error) {
      await steering?.stop();
      throw error;
    }
  }

  get error(): string | null {
    return this.#linkError ?? this.#rules.error;
  }

  /** An interface may still appear, so a missing one is only a problem in the status. */
  async #start(): Promise<void> {
    const refusal = (reason: string): Error =>
      new Error(`The section steering cannot work here: ${reason}.`);
    const [unsupported] = this.#names.flatMap((name) => this.#unsupported(name) ?? []);
    if (unsupported) throw refusal(`${unsupported}. Use replication.asymmetric instead`);
    if ((await runTool('nft', ['--version'])).isMissing)
      throw refusal('nft is not installed. Install the package nftables');
    try {
      this.#open([]);
    } catch (error) {
      throw refusal(
        `${messageOf(error)}. raftwalld needs CAP_NET_RAW and the address family AF_PACKET`,
      );
    }
    this.poll();
    await this.#paths.refresh();
  }

  async stop(): Promise<void> {
    await Promise.all([this.#rules.close(), this.#paths.close()]);
    for (const socket of [this.#routes, ...this.#sockets.values()]) socket.close();
    this.#sockets.clear();
  }

  poll(isHome = true): void {
    try {
      this.links = this.#names.map((name) => this.#find(name));
      for (const side of [this.sides.inside, this.sides.outside]) {
        if (this.links.every((it) => it.isMissing || !side.includes(it.name)))
          throw new Error(`there is no interface ${side[0]}`);
      }
      this.#open(this.links.filter((it) => !it.isMissing));
      const vips = this.config.cluster.virtualAddresses;
      this.hasVips = this.#monitor.current().some((it) => vips.includes(it.address));
      this.findings = this.#paths.poll(isHome);
      this.#linkError = null;
      if (performance.now() - this.#readAtMs < routesAgeMs) return;
      this.#readAtMs = performance.now();
      this.#outsideVips = this.#findOutsideVips();
      this.#outside = null;
      this.#readRoutes();
    } catch (error) {
      [this.links, this.#linkError] = [[], messageOf(error)];
    }
  }

  send(link: number, to: string, frame: Buffer): void {
    this.#send(this.links[link]!.index, to, frame);
  }

  sendToSelf(frame: Buffer): void {
    this.#send(loopback.index, loopback.mac, frame);
  }

  receive(link: number, onFrame: (mac: string, frame: Buffer) => void): void {
    this.#sockets
      .get(this.links[link]!.index)
      ?.receive((frame, length, _, from) => onFrame(macText(from), frame.subarray(0, length)));
  }

  ensure(rules: SteeringRules, owners: readonly number[]): boolean {
    return this.#rules.ensure(this.#inputsOf(rules), owners);
  }

  /** Tries the rules with an example peer, since the real ones are not known yet. @returns why steering would fail */
  async check(): Promise<string | null> {
    this.poll();
    if (this.#linkError !== null) return this.#linkError;
    const missing = this.links.find((it) => it.isMissing);
    if (missing) return `there is no interface ${missing.name}`;
    const peers = [{ slot: 1, macs: this.links.map(({ mac }) => mac) }];
    const rules = { cookie: '1'.repeat(16), boot: 1, layout: 1, peers, sharedAddresses: [] };
    const error = await tryRules(this.#inputsOf(rules));
    return error && `the rules do not load: ${error}. ${rulesRemedy}`;
  }

  #readRoutes(): void {
    const comparesGateways = !this.config.routing?.routers.length;
    const hasVeth = this.links.some((it) => it.isInside && it.isVeth);
    const tables = comparesGateways || hasVeth ? readRoutes() : [];
    if (comparesGateways) this.gateways = gatewaysOf(tables, this.sides);
    if (hasVeth)
      this.#insideNetworks = withInsideNetworks(this.#insideNetworks, tables, this.sides);
  }

  #inputsOf(rules: SteeringRules): RulesetInputs {
    return {
      ...rules,
      peers: rules.peers.filter(({ macs }) => macs.length === this.links.length),
      sharedAddresses: rules.sharedAddresses.filter((it) => isIP(it) !== 0),
      ownAddresses: this.#outsideAddresses(rules.ownAddresses ?? []),
      links: this.links.map(({ hasCarrier, ...rest }) => rest),
      insideNetworks: this.#insideNetworks,
      insideCount: this.sides.inside.length,
      vips: this.config.cluster.virtualAddresses.filter((it) => !isLinkLocal(it)),
      outsideVips: this.#outsideVips,
      trackedFamilies: this.#paths.trackedFamilies,
    };
  }

  linkTo(address: Uint8Array): number {
    const index = this.#routes.interfaceTo(address);
    return this.links.findIndex((it) => it.index === index && !it.isMissing);
  }

  #placeOf(address: Uint8Array): ReturnType<PlaceOf> {
    if (this.config.cluster.virtualAddresses.includes(ipText(address))) return 'home';
    const index = this.#routes.interfaceTo(address);
    if (index === loopback.index) return 'own';
    const isOutside = index === 0 || this.links.some((it) => it.index === index && !it.isInside);
    return isOutside ? 'outside' : 'home';
  }

  get #names(): readonly string[] {
    return [...this.sides.inside, ...this.sides.outside];
  }

  #find(name: string): Link {
    const all = this.#monitor.links();
    const link = all.find((it) => it.name === name);
    const error = this.#unsupported(name);
    if (error !== null) throw new Error(error);
    const index = link?.index ?? 0;
    const ports = all.filter((it) => it.bridgeIndex === index);
    // Only the bridge knows to which of its VLANs an untagged frame belongs. And nft cannot quote every name.
    const usesPorts =
      all.every((it) => it.parentIndex !== index) &&
      ports.every((it) => /^[\w.+-]+$/.test(it.name));
    return {
      ...{ name, index, mac: link?.mac ?? loopback.mac, hasCarrier: link?.up ?? false },
      isVeth: [link, ...ports].some((it) => it?.crossesNamespaces),
      isMissing: link === undefined,
      isInside: this.sides.inside.includes(name),
      ports: usesPorts ? ports.map(({ name, index }) => ({ name, index })) : [],
    };
  }

  #unsupported(name: string): string | null {
    const all = this.#monitor.links();
    const link = all.find((it) => it.name === name);
    if (link === undefined) return null;
    if (link.mac === null)
      return `${name} is not an Ethernet interface, so the firewalls share no segment on it`;
    const virtual = all.find(
      (it) => it.parentIndex === link.index && it.mac?.startsWith(vrrpMacPrefix),
    );
    return virtual ? `${virtual.name} on ${name} has a virtual MAC address (use_vmac)` : null;
  }

  #send(index: number, to: string, frame: Buffer): void {
    const mac = Buffer.from(to.replaceAll(':', ''), 'hex');
    this.#sockets.get(index)?.send(index, mac, (packet) => frame.copy(packet));
  }

  #open(links: readonly Link[]): void {
    const wanted = [loopback, ...links].map(({ index }) => index);
    for (const [index, socket] of this.#sockets) {
      if (!wanted.includes(index) && this.#sockets.delete(index)) socket.close();
    }
    for (const index of wanted) {
      if (!this.#sockets.has(index))
        this.#sockets.set(index, new PacketSocket({ ...socketOptions, interfaceIndex: index }));
    }
  }

  /** A VIP in an inside subnet is the hosts' gateway, and no NAT address. */
  #findOutsideVips(): readonly string[] {
    const isInside = this.#isInSubnetOf(this.sides.inside);
    return this.config.cluster.virtualAddresses.filter((it) => !isLinkLocal(it) && !isInside(it));
  }

  #outsideAddresses(all: readonly string[]): readonly string[] {
    if (this.#outside?.of !== all.join()) {
      const vips = this.config.cluster.virtualAddresses;
      const plain = all.filter((it) => parsePrefix(it) && !isLinkLocal(it) && !vips.includes(it));
      this.#outside = {
        of: all.join(),
        addresses: plain.filter(this.#isInSubnetOf(this.sides.outside)),
      };
    }
    return this.#outside.addresses;
  }

  #isInSubnetOf(side: readonly string[]): (address: string) => boolean {
    const vips = this.config.cluster.virtualAddresses;
    const subnets = this.#monitor
      .current()
      .filter((it) => side.includes(it.interfaceName) && !vips.includes(it.address))
      .map((it) => parsePrefix(`${it.address}/${it.prefixLength}`)!);
    return (address) => subnets.some((it) => overlap(it, parsePrefix(address)!));
  }
}
