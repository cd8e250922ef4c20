import type { ConnectionFailure, PeerContact, StrangerPolicy, Transport } from 'raft-ts';
import { Contacts } from 'raft-ts/internal';
import type { SimProcess } from './sim-process.ts';
import { addressOf } from './site-plan.ts';

/** The defaults of `TcpTransport`. */
const connectTimeoutMs = 1_500;
const idleTimeoutMs = 2_000;
const checksPerIdleTimeout = 3;
const reconnectMsMin = 50;
const reconnectMsMax = 1_000;
const delayMs = 0.3;

/** By machine that has power: what listens on its member port. */
export type MemberPorts = Map<string, SimConnections | null>;

interface SimConnectionsDependencies {
  readonly process: SimProcess;
  /** Of the site, because a packet outlives its sender. */
  readonly setTimer: (delayMs: number, callback: () => void) => void;
  readonly ports: MemberPorts;
  /** The daemon's end of the simulated network. */
  readonly network: Transport;
  readonly note: () => Uint8Array | undefined;
  readonly onNote: (peer: string, note: Uint8Array) => void;
}

/** One end of an open connection. */
interface Socket {
  readonly peer: SimConnections;
  readonly openedAtMs: number;
  silentChecks: number;
}

/** The connection that a daemon dials to one member. */
interface Lane {
  socket: Socket | null;
  isDialling: boolean;
  failures: number;
  cancelTimer: () => void;
}

/**
 * A model of the connections of `TcpTransport`. Each member dials every other one and pings it, and the answers carry the notes.
 * So a daemon that exits is missed at once, and a dead machine or link only after a timeout.
 */
export class SimConnections {
  readonly #id: string;
  readonly #dependencies: SimConnectionsDependencies;
  readonly #contacts: Contacts;
  readonly #lanes = new Map<string, Lane>();
  readonly #inbound = new Map<string, Socket>();
  #policy: StrangerPolicy | null = null;

  constructor(id: string, dependencies: SimConnectionsDependencies) {
    this.#id = id;
    this.#dependencies = dependencies;
    this.#contacts = new Contacts(idleTimeoutMs, () => dependencies.process.nowMs());
  }

  /** The network, on which a message to a member needs a connection. */
  get transport(): Transport {
    const { network, ports } = this.#dependencies;
    const isConnected = (id: string): boolean => Boolean(this.#lanes.get(id)?.socket);
    return {
      ...network,
      start: (receive, onSnapshot) => {
        ports.set(this.#id, this);
        this.#checkAlive();
        return network.start(receive, onSnapshot);
      },
      setPeers: (addresses, joinedAt) => {
        network.setPeers(addresses, joinedAt);
        this.#setPeers([...addresses.keys()]);
      },
      setStrangerPolicy: (policy) => {
        this.#policy = policy;
      },
      isReachable: isConnected,
      takesDirect: isConnected,
      send: (message) => {
        if (isConnected(message.to) || !this.#lanes.has(message.to)) network.send(message);
      },
    };
  }

  contactOf(id: string): PeerContact {
    const socket = this.#inbound.get(id);
    const inbound = socket && {
      remoteHost: addressOf(id),
      isLively: socket.silentChecks < checksPerIdleTimeout,
      acceptedAtMs: socket.openedAtMs,
    };
    return this.#contacts.of(id, inbound);
  }

  sendNote(): void {
    for (const { peer } of this.#inbound.values()) this.#pong(peer);
  }

  /** The process has ended. Its kernel closes the connections, unless the power has failed. */
  close(): void {
    const { ports } = this.#dependencies;
    if (!ports.has(this.#id)) return;
    ports.set(this.#id, null);
    for (const lane of this.#lanes.values()) this.#hangUp(lane);
    for (const { peer } of this.#inbound.values()) this.#closeInbound(peer);
  }

  #setPeers(ids: readonly string[]): void {
    for (const [id, lane] of this.#lanes) {
      if (ids.includes(id)) continue;
      this.#hangUp(lane);
      this.#lanes.delete(id);
    }
    this.#contacts.keepOnly((id) => ids.includes(id));
    for (const id of ids.filter((it) => !this.#lanes.has(it))) {
      const lane: Lane = { socket: null, isDialling: false, failures: 0, cancelTimer: () => {} };
      this.#lanes.set(id, lane);
      this.#setTimer(lane, delayMs, () => this.#dial(id, lane));
    }
  }

  #dial(id: string, lane: Lane): void {
    const peer = this.#dependencies.ports.get(id);
    if (peer === null) {
      this.#fail(id, 'network', 'ECONNREFUSED');
      return;
    }
    const isOpen = peer !== undefined && this.#reaches(peer) && peer.#reaches(this);
    if (!isOpen || !peer.#dependencies.process.isRunning) {
      lane.isDialling = true;
      this.#setTimer(lane, connectTimeoutMs, () => this.#fail(id, isOpen ? 'silent' : 'timeout'));
    } else if (peer.#admits(this)) {
      lane.socket = this.#socketTo(peer);
      lane.failures = 0;
      this.#contacts.onConnected(id);
      peer.#accept(this);
    } else this.#fail(id, 'not-member');
  }

  #admits(peer: SimConnections): boolean {
    if (this.#policy === null || this.#lanes.has(peer.#id)) return true;
    return this.#policy.admits(peer.#id, peer.#policy?.ownJoinedAt ?? 0);
  }

  #accept(peer: SimConnections): void {
    this.#inbound.set(peer.#id, this.#socketTo(peer));
    const lane = this.#lanes.get(peer.#id);
    if (lane === undefined || lane.isDialling || lane.failures < 2) return;
    lane.failures = 0;
    this.#dialLater(peer.#id, lane);
  }

  #socketTo(peer: SimConnections): Socket {
    return { peer, openedAtMs: this.#dependencies.process.nowMs(), silentChecks: 0 };
  }

  #fail(id: string, reason: ConnectionFailure['reason'], code = ''): void {
    const lane = this.#lanes.get(id)!;
    this.#hangUp(lane);
    this.#contacts.onFailure(id, { reason, code, message: reason });
    this.#dialLater(id, lane);
  }

  #dialLater(id: string, lane: Lane): void {
    const waitMs = Math.min(reconnectMsMax, reconnectMsMin * 2 ** lane.failures);
    lane.failures += 1;
    this.#setTimer(lane, waitMs, () => this.#dial(id, lane));
  }

  #setTimer(lane: Lane, waitMs: number, callback: () => void): void {
    lane.cancelTimer();
    lane.cancelTimer = this.#dependencies.process.setTimer(waitMs, callback);
  }

  #hangUp(lane: Lane): void {
    const peer = lane.socket?.peer;
    lane.cancelTimer();
    lane.socket = null;
    lane.isDialling = false;
    if (peer) this.#post(peer, () => peer.#inbound.delete(this.#id));
  }

  #closeInbound(peer: SimConnections): void {
    this.#inbound.delete(peer.#id);
    this.#post(peer, () => {
      if (peer.#lanes.get(this.#id)?.socket) peer.#fail(this.#id, 'closed');
    });
  }

  #checkAlive(): void {
    const { process } = this.#dependencies;
    process.setTimer(idleTimeoutMs / checksPerIdleTimeout, () => this.#checkAlive());
    for (const [id, { socket }] of this.#lanes) {
      if (socket === null) continue;
      if (checkSilence(socket)) this.#fail(id, 'silent');
      else this.#post(socket.peer, () => socket.peer.#onPing(this));
    }
    for (const socket of this.#inbound.values()) {
      if (checkSilence(socket) || !this.#admits(socket.peer)) this.#closeInbound(socket.peer);
    }
  }

  #onPing(peer: SimConnections): void {
    const socket = this.#inbound.get(peer.#id);
    if (socket === undefined) {
      this.#closeInbound(peer);
      return;
    }
    socket.silentChecks = 0;
    this.#pong(peer);
  }

  #pong(peer: SimConnections): void {
    const note = this.#lanes.has(peer.#id) ? this.#dependencies.note() : undefined;
    this.#post(peer, () => peer.#onPong(this.#id, note));
  }

  #onPong(id: string, note: Uint8Array | undefined): void {
    const socket = this.#lanes.get(id)?.socket;
    if (!socket) return;
    socket.silentChecks = 0;
    this.#contacts.onAnswer(id);
    if (note !== undefined) this.#dependencies.onNote(id, note);
  }

  #reaches(peer: SimConnections): boolean {
    return this.#dependencies.network.isReachable(peer.#id);
  }

  #post(peer: SimConnections, onArrival: () => void): void {
    if (!this.#reaches(peer)) return;
    this.#dependencies.setTimer(delayMs, () => peer.#dependencies.process.deliver(onArrival));
  }
}

/** @returns whether the connection has timed out */
function checkSilence(socket: Socket): boolean {
  socket.silentChecks += 1;
  return socket.silentChecks > checksPerIdleTimeout;
}
