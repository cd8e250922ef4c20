import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import type net from 'node:net';
import type { Message, SnapshotMessage } from '../core/message.ts';
import type { Index, NodeId } from '../core/types.ts';
import { InvalidOptionError } from '../errors.ts';
import type { Done, SnapshotOffered, SnapshotReader, StrangerPolicy, Transport } from '../ports.ts';
import {
  type Address,
  backupAddressesMax,
  formatAddress,
  isMemberAddress,
  isUnspecified,
  parseAddress,
  zoneOf,
} from './address.ts';
import { BackupListeners } from './backup-listeners.ts';
import { runIdBytes } from './clone-check.ts';
import { checksPerIdleTimeout } from './connection.ts';
import { Contacts, failureOf, noteBytesMax, type PeerContact } from './contacts.ts';
import { refusedBySelf, type TransportContext } from './context.ts';
import { Credentials, type SideProtocol } from './credentials.ts';
import { ListenError, PeerRefusedError, SnapshotNotSentError } from './errors.ts';
import { Gate } from './gate.ts';
import { isSameGeneration } from './handshake.ts';
import { Inbound } from './inbound.ts';
import { createMemberPort, plainHost } from './member-port.ts';
import { noMetrics, type TransportMetrics } from './metrics.ts';
import {
  type ResolvedTransportOptions,
  resolveTransportOptions,
  type TcpTransportOptions,
} from './options.ts';
import { PeerLink } from './peer-link.ts';
import { PeerRegistry } from './peer-registry.ts';
import { RefusalLog } from './refusal-log.ts';
import type { LinkStatus } from './routes.ts';
import type { SideChannel } from './side-channel.ts';
import { snapshotChunkBytes } from './snapshot-attempt.ts';
import type { SnapshotRefusal } from './snapshot-codec.ts';
import { TokenBucket } from './token-bucket.ts';

/** The callbacks and hooks of a `TcpTransport`. */
export interface TcpTransportDependencies {
  /** Identity of the own data directory, 32 hex digits; asked for at start. */
  readonly incarnation: () => string;
  /**
   * The local interface through which a peer with a link-local address is dialled, since the zone in its address may be another
   * machine's. Null keeps that zone. When absent, it is the zone of `listen`.
   */
  readonly zoneOf?: (peer: NodeId) => string | null;
  /** Called once for each cause, and again if that cause returns after a successful connection. */
  readonly onPeerRefused?: (refusal: PeerRefusedError) => void;
  /** At each attempt of a node that has valid credentials and is not a member. */
  readonly onStrangerRefused?: (peer: NodeId, host: string) => void;
  /**
   * The application's note to its peers, such as its health; one above `noteBytesMax` is not sent. It travels with the answers to
   * pings, three times in each idle timeout, so it needs neither a leader nor a quorum.
   */
  readonly note?: () => Uint8Array | undefined;
  /** The bytes are valid only during the call. */
  readonly onNote?: (peer: NodeId, note: Uint8Array) => void;
  /**
   * For releases that share a feature level, and differ only in their notes. It gets each note of a peer whose highest level is below
   * this member's. While it returns a text, that peer is refused with `feature-level`. A peer that has sent no note is not refused.
   */
  readonly refusalOfNote?: (peer: NodeId, note: Uint8Array) => string | null;
  /** For socket options that must precede the bind. It returns the descriptor of a socket that is bound to `listen`, or null for a plain one. */
  readonly bind?: (address: { host: string; port: number }) => number | null;
  /** For socket options that accepted connections inherit. */
  readonly onListening?: (server: net.Server) => void;
  /** Served only with `tls`. */
  readonly sideProtocol?: SideProtocol | undefined;
  /** Served with and without `tls`. */
  readonly sideChannel?: SideChannel | undefined;
  /** The file of known peers cannot be written. */
  readonly onError?: (error: Error) => void;
  readonly metrics?: TransportMetrics | null;
  /** Uniform in [0, 1); `Math.random` when absent. */
  readonly random?: () => number;
}

/** The most nodes that are answered although they are not in this member's configuration yet. */
const strangersMax = 16;

/**
 * Messages over TCP, plain or with mutual TLS. Each member dials every peer twice (see `MessageLane`) and sends on what it
 * dialled; both ends check each other's hello before anything else is read.
 */
export class TcpTransport implements Transport {
  readonly #options: ResolvedTransportOptions;
  readonly #dependencies: TcpTransportDependencies;
  readonly #registry: PeerRegistry;
  readonly #gate: Gate;
  readonly #contacts: Contacts;
  readonly #inbound = new Set<Inbound>();
  /** Accepted sockets, those in the middle of a TLS handshake too. */
  readonly #sockets = new Set<net.Socket>();
  readonly #links = new Map<NodeId, PeerLink>();
  /** The addresses of nodes that have connected before this member learned of them from the log. */
  readonly #strangers = new Map<NodeId, string>();
  /** By member: the backup addresses that it has announced. They take precedence over those from `setBackupAddresses`. */
  readonly #announced = new Map<NodeId, readonly string[]>();
  #backups: ReadonlyMap<NodeId, readonly string[]> = new Map();
  /** By member: an address that the configuration does not have yet. */
  #newAddresses: ReadonlyMap<NodeId, string> = new Map();
  /** `host:port`. */
  #listenAddress: string;
  #memberHosts: ReadonlySet<string> = new Set();
  #listeners: BackupListeners | null = null;
  #probing: NodeJS.Timeout | undefined;
  /** Null until the members are known. */
  #addresses: ReadonlyMap<NodeId, string> | null = null;
  /** Members, and the index of the entry that added each, 0 for the first ones. */
  #members: ReadonlyMap<NodeId, Index> = new Map();
  #generation: number | null;
  #context: TransportContext | null = null;
  #server: net.Server | null = null;
  /** Terminates TLS. */
  #raftServer: net.Server | null = null;
  #checking: NodeJS.Timeout | null = null;
  #receive: (message: Message) => void = () => undefined;
  #onSnapshot: SnapshotOffered | null = null;

  /** @throws {InvalidOptionError} If an option cannot work. */
  constructor(options: TcpTransportOptions, dependencies: TcpTransportDependencies) {
    this.#options = resolveTransportOptions(options);
    this.#dependencies = dependencies;
    this.#listenAddress = this.#options.listen;
    this.#generation = this.#options.clusterGeneration;
    this.#registry = new PeerRegistry(this.#options.peersFile);
    this.#gate = new Gate({ isMember: (peer) => this.#members.has(peer) });
    this.#contacts = new Contacts(this.#options.limits.idleTimeoutMs);
  }

  /** Port that is listened on; null when not started. */
  get port(): number | null {
    const address = this.#server?.address();
    return typeof address === 'object' && address !== null ? address.port : null;
  }

  /**
   * @throws {ListenError} If the address cannot be listened on.
   * @throws {PeersFileError} If the file of known peers cannot be understood.
   */
  async start(receive: (message: Message) => void, onSnapshot?: SnapshotOffered): Promise<void> {
    this.#receive = receive;
    this.#onSnapshot = onSnapshot ?? null;
    await this.#registry.load();
    const credentials = new Credentials(this.#options.tls);
    const refusals = new RefusalLog((refusal) => this.#dependencies.onPeerRefused?.(refusal));
    const { sideChannel } = this.#dependencies;
    const { connectTimeoutMs } = this.#options.limits;
    const raftServer = credentials.listen(
      (socket) => this.#accept(socket),
      (error) => refusals.add('accepted', certificateRefusal(error)),
      connectTimeoutMs,
      this.#dependencies.sideProtocol,
    );
    const server = createMemberPort(this.#options.limits, {
      raftServer,
      sideChannel,
      isMemberHost: (host) => this.#memberHosts.has(host),
    });
    server.on('connection', (socket: net.Socket) => {
      this.#sockets.add(socket);
      socket.once('close', () => this.#sockets.delete(socket));
    });
    server.maxConnections = this.#options.limits.connectionsMax;
    await listen(server, this.#listenAddress, this.#dependencies);
    server.on('error', (error) => this.#dependencies.onError?.(error));
    this.#server = server;
    this.#raftServer = raftServer;
    this.#dependencies.onListening?.(server);
    this.#listeners = new BackupListeners(server, (it) => this.#dependencies.onListening?.(it));
    this.#updateBackups();
    this.#context = this.#makeContext(credentials, refusals);
    const { idleTimeoutMs } = this.#options.limits;
    this.#checking = setInterval(() => this.#checkAlive(), idleTimeoutMs / checksPerIdleTimeout);
    if (this.#addresses !== null) this.setPeers(this.#addresses, this.#members);
  }

  send(message: Message): void {
    const link = this.#links.get(message.to) ?? this.#linkToStranger(message.to);
    if (link !== null) link.send(message);
    else this.#context?.metrics.droppedUnreachableTotal.inc();
  }

  /** `done` gets a `SnapshotNotSentError` when the snapshot does not arrive. */
  sendSnapshot(
    message: SnapshotMessage,
    reader: SnapshotReader,
    signal: AbortSignal,
    done: Done,
  ): void {
    const link = this.#links.get(message.to) ?? this.#linkToStranger(message.to);
    if (link !== null) link.sendSnapshot({ message, reader }, signal, done);
    else {
      const detail = 'its address is not known';
      process.nextTick(done, new SnapshotNotSentError(message.to, 'unreachable', detail));
    }
  }

  /** @throws {InvalidOptionError} If an address is not `host:port`. */
  setPeers(
    addresses: ReadonlyMap<NodeId, string>,
    joinedAt: ReadonlyMap<NodeId, Index> = new Map(),
  ): void {
    const context = this.#context;
    const before = this.#members;
    const members = new Map([...addresses.keys()].map((peer) => [peer, joinedAt.get(peer) ?? 0]));
    this.#addresses = addresses;
    this.#members = members;
    if (context === null) return;
    this.#registry.setMembers(members).catch(context.onError);
    for (const peer of new Set([...before.keys(), ...members.keys()])) {
      if (before.get(peer) !== members.get(peer)) this.#reconnect(peer);
    }
    for (const [peer, link] of this.#links) {
      const wanted = addresses.get(peer) ?? this.#strangers.get(peer);
      if (wanted === link.address) continue;
      link.close();
      this.#links.delete(peer);
    }
    for (const [peer, text] of addresses) {
      const address = parseAddress(text);
      if (address === null) throw new InvalidOptionError(`address of ${peer}`, 'host:port', text);
      if (!this.#links.has(peer)) this.#links.set(peer, new PeerLink(context, peer, address));
    }
    this.#contacts.keepOnly((peer) => this.#links.has(peer));
    this.#updateBackups();
  }

  /**
   * Further addresses of members, in the order of preference. This member listens on its own, and sends them to its peers.
   *
   * @throws {InvalidOptionError} If a member has more than three, or one is not `host:port`.
   */
  setBackupAddresses(addresses: ReadonlyMap<NodeId, readonly string[]>): void {
    for (const [id, list] of addresses) {
      if (list.length > backupAddressesMax || !list.every(isMemberAddress))
        throw new InvalidOptionError(
          `backup addresses of ${id}`,
          `up to ${backupAddressesMax} of host:port`,
          list.join(),
        );
    }
    this.#backups = addresses;
    this.#updateBackups();
    for (const { routes } of this.#links.values()) routes.announce();
  }

  /**
   * The addresses to which members are moving, until the configuration has them. Each counts as that member's first backup address.
   * So the members find each other, and can commit the move, even if the old addresses are gone.
   *
   * @throws {InvalidOptionError} If one is not `host:port`.
   */
  setNewAddresses(addresses: ReadonlyMap<NodeId, string>): void {
    for (const [id, address] of addresses) {
      if (!isMemberAddress(address))
        throw new InvalidOptionError(`new address of ${id}`, 'host:port', address);
    }
    this.#newAddresses = addresses;
    this.#updateBackups();
    for (const { routes } of this.#links.values()) routes.announce();
  }

  /**
   * Listens on another address instead of the present one. Open connections stay.
   *
   * @throws {ListenError} If it cannot. It then listens where it did before.
   */
  async listenOn(address: string): Promise<void> {
    const server = this.#server;
    if (server === null || address === this.#listenAddress) return;
    if (parseAddress(address) === null)
      throw new InvalidOptionError('listen', 'host:port', address);
    const listeners = this.#listeners;
    // The new address may be one of the backup addresses.
    listeners?.update([]);
    this.#listeners = null;
    server.close();
    try {
      await listen(server, address, this.#dependencies);
      this.#listenAddress = address;
    } catch (error) {
      await listen(server, this.#listenAddress, this.#dependencies);
      throw error;
    } finally {
      if (server.listening) {
        this.#dependencies.onListening?.(server);
        this.#listeners = listeners;
        this.#updateBackups();
      }
    }
  }

  /** In the order of preference. Empty for a peer with one link. */
  linksOf(peer: NodeId): readonly LinkStatus[] {
    return this.#links.get(peer)?.routes.status ?? [];
  }

  /** All addresses at which this member dials a peer, with the zones of this machine. */
  dialledOf(peer: NodeId): readonly Address[] {
    return this.#links.get(peer)?.routes.all.map((it) => it.dialled) ?? [];
  }

  setGeneration(generation: number | null): void {
    this.#generation = generation;
    for (const link of this.#links.values()) link.checkGeneration(generation);
    for (const inbound of this.#inbound) {
      const { hello } = inbound;
      if (hello !== null && !isSameGeneration(generation, hello.clusterGeneration)) {
        inbound.destroy();
      }
    }
  }

  setStrangerPolicy(policy: StrangerPolicy): void {
    this.#gate.policy = policy;
  }

  isReachable(peer: NodeId): boolean {
    return this.#links.get(peer)?.isReachable ?? false;
  }

  /** Why a peer is not reachable, and since when. */
  contactOf(peer: NodeId): PeerContact {
    const inbound = [...this.#inbound].filter((it) => it.peer === peer && it.lane === 'control');
    const contact = this.#contacts.of(peer, inbound.find((it) => it.isLively) ?? inbound[0]);
    const refusal = this.#links.get(peer)?.refusal;
    if (!refusal) return contact;
    return { ...contact, failure: failureOf(refusedBySelf(peer, refusal)), isOutboundOnly: false };
  }

  /** The note has changed: the peers get it now. */
  sendNote(): void {
    for (const inbound of this.#inbound) inbound.sendNote();
  }

  takesDirect(peer: NodeId): boolean {
    return this.#links.get(peer)?.takesDirect ?? false;
  }

  /** Trusts the next data directory that comes under this id, for a member that was replaced on purpose. */
  forgetPeer(peer: NodeId): Promise<void> {
    return this.#registry.forget(peer);
  }

  /** Reads the TLS files again; on an error the old ones stay in use. Connections that exist go on. */
  reloadTls(): void {
    this.#context?.credentials.reload(this.#raftServer);
    this.#updateSideChannel();
  }

  async stop(): Promise<void> {
    if (this.#checking !== null) clearInterval(this.#checking);
    this.#checking = null;
    for (const link of this.#links.values()) link.close();
    this.#links.clear();
    this.#listeners?.update([]);
    this.#listeners = null;
    this.#updateBackups();
    this.#updateSideChannel();
    this.#context = null;
    const server = this.#server;
    this.#server = null;
    if (server === null) return;
    const closed = new Promise<void>((resolve) => server.close(() => resolve()));
    for (const socket of this.#sockets) socket.destroy();
    await closed;
  }

  #makeContext(credentials: Credentials, refusals: RefusalLog): TransportContext {
    const { clusterId, id, featureLevels, optionsDigest } = this.#options;
    const { incarnation, metrics, random, onError, note, onNote } = this.#dependencies;
    const firstPort = this.port!;
    const host = (): string => parseAddress(this.#listenAddress)!.host;
    const address = (): string =>
      this.#options.advertise ?? formatAddress({ host: host(), port: this.port ?? firstPort });
    const fixed = { clusterId, from: id, incarnation: incarnation(), featureLevels, optionsDigest };
    const generation = () => this.#generation;
    return {
      get identity() {
        return { ...fixed, clusterGeneration: generation(), address: address() };
      },
      runId: randomBytes(runIdBytes),
      limits: this.#options.limits,
      zoneOf: this.#dependencies.zoneOf ?? (() => zoneOf(host())),
      ownBackups: () => this.#backupsOf(id).slice(0, backupAddressesMax),
      credentials,
      registry: this.#registry,
      gate: this.#gate,
      refusals,
      contacts: this.#contacts,
      note: () => {
        const bytes = note?.();
        return bytes !== undefined && bytes.length <= noteBytesMax ? bytes : undefined;
      },
      onNote: onNote ?? (() => undefined),
      refusalOfNote: this.#dependencies.refusalOfNote ?? (() => null),
      refusalOf: (peer) => this.#links.get(peer)?.refusal ?? null,
      isClone: async (peer, runId) => (await this.#links.get(peer)?.clones.isClone(runId)) ?? false,
      onPeersChanged: () => {
        this.#closeRivals();
        this.#updateSideChannel();
      },
      metrics: metrics ?? noMetrics,
      snapshotBucket: this.#makeBucket(),
      random: random ?? Math.random,
      onError: onError ?? (() => undefined),
    };
  }

  #backupsOf(id: NodeId): readonly string[] {
    const backups = this.#announced.get(id) ?? this.#backups.get(id) ?? [];
    const newAddress = this.#newAddresses.get(id);
    return newAddress === undefined ? backups : [newAddress, ...backups];
  }

  #updateBackups(): void {
    const backupsOf = (id: NodeId): Address[] => this.#backupsOf(id).map((it) => parseAddress(it)!);
    const all = [...(this.#addresses ?? [])].flatMap(([id, it]) => [
      parseAddress(it),
      ...backupsOf(id),
    ]);
    this.#memberHosts = new Set(all.map((it) => plainHost(it?.host)));
    this.#listeners?.update(backupsOf(this.#options.id));
    for (const [peer, { routes }] of this.#links) routes.setBackups(backupsOf(peer));
    if ([...this.#links.keys()].some((peer) => backupsOf(peer).length > 0)) {
      this.#probing ??= setInterval(() => {
        for (const { routes } of this.#links.values()) routes.probe();
      }, this.#options.limits.linkProbeMs);
    } else {
      clearInterval(this.#probing);
      this.#probing = undefined;
    }
  }

  #updateSideChannel(): void {
    if (this.#context === null) return;
    const { identity, credentials } = this.#context;
    this.#dependencies.sideChannel?.onChange({
      id: identity.from,
      incarnation: identity.incarnation,
      pem: credentials.pem,
      peers: [...this.#members.keys()].flatMap((peer) => this.#links.get(peer)?.connected ?? []),
    });
  }

  #makeBucket(): TokenBucket {
    const { snapshotBytesPerSecondMax } = this.#options.limits;
    const burstBytes = snapshotChunkBytes(snapshotBytesPerSecondMax);
    return new TokenBucket(snapshotBytesPerSecondMax, burstBytes);
  }

  #accept(socket: net.Socket): void {
    const context = this.#context;
    if (context === null) {
      socket.destroy();
      return;
    }
    const inbound = new Inbound(context, socket, {
      onAccepted: (accepted) => this.#onAccepted(accepted),
      onStrangerRefused: (peer, host) => this.#dependencies.onStrangerRefused?.(peer, host),
      onMessage: (message) => this.#receive(message),
      onBackups: (peer, addresses) => {
        if (this.#members.has(peer)) this.#announced.set(peer, addresses);
        this.#updateBackups();
      },
      judgeOffer: (asking) => this.#judgeOffer(asking),
      onSnapshot: (message, answer) => this.#onSnapshot?.(message, answer),
      onClose: (closed) => this.#inbound.delete(closed),
    });
    this.#inbound.add(inbound);
  }

  #judgeOffer(asking: Inbound): SnapshotRefusal | null {
    if (this.#onSnapshot === null) {
      return { reason: 'unsupported', detail: 'this member keeps no snapshots' };
    }
    const others = [...this.#inbound].filter((one) => one !== asking && one.isReceivingSnapshot);
    if (others.length < this.#options.limits.snapshotsInboundMax) return null;
    return { reason: 'busy', detail: `${others.length} snapshots are being received` };
  }

  /** On each link, the newest connection of a peer's lane is the one that it uses. */
  #onAccepted(accepted: Inbound): void {
    for (const other of this.#inbound) {
      const isOld =
        other !== accepted && other.peer === accepted.peer && other.lane === accepted.lane;
      if (isOld && (other.link === accepted.link || other.lane === 'snapshot')) other.destroy();
    }
    this.#noteStranger(accepted);
    if (accepted.peer !== null) this.#links.get(accepted.peer)?.hurry();
  }

  /**
   * Closes connections from possible clones. One may have been accepted while the original was unreachable, so it must repeat
   * its handshake.
   */
  #closeRivals(): void {
    for (const inbound of this.#inbound) {
      const { peer, runId } = inbound;
      if (peer !== null && this.#links.get(peer)?.clones.isRival(runId)) inbound.destroy();
    }
  }

  /** Forces new handshakes after the peer was added, added again or removed, so that its incarnation is checked again. */
  #reconnect(peer: NodeId): void {
    this.#strangers.delete(peer);
    this.#announced.delete(peer);
    this.#links.get(peer)?.close();
    this.#links.delete(peer);
    for (const inbound of this.#inbound) if (inbound.peer === peer) inbound.destroy();
  }

  #noteStranger({ peer, advertised, remoteHost }: Inbound): void {
    if (peer === null || advertised === null || this.#addresses?.has(peer)) return;
    const address = parseAddress(advertised);
    const isFull = this.#strangers.size >= strangersMax && !this.#strangers.has(peer);
    if (address === null || isFull) return;
    const host = isUnspecified(address.host) ? remoteHost : address.host;
    this.#strangers.set(peer, formatAddress({ host, port: address.port }));
  }

  #linkToStranger(peer: NodeId): PeerLink | null {
    const text = this.#strangers.get(peer);
    if (text === undefined || this.#context === null) return null;
    const link = new PeerLink(this.#context, peer, parseAddress(text)!);
    this.#links.set(peer, link);
    return link;
  }

  #checkAlive(): void {
    this.#updateBackups();
    for (const link of this.#links.values()) link.checkAlive();
    for (const inbound of this.#inbound) inbound.checkAlive();
    for (const peer of this.#strangers.keys()) {
      if (![...this.#inbound].some((it) => it.peer === peer)) this.#reconnect(peer);
    }
  }
}

function certificateRefusal(error: Error): PeerRefusedError {
  return new PeerRefusedError(null, 'self', 'certificate', error.message);
}

async function listen(
  server: net.Server,
  text: string,
  { bind }: TcpTransportDependencies,
): Promise<void> {
  const address = parseAddress(text)!;
  const fd = bind?.(address) ?? null;
  const isListening = once(server, 'listening');
  server.listen(fd === null ? address : { fd });
  await isListening.catch((error: Error) => {
    throw new ListenError(text, error);
  });
}
