import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { CommandBatch } from '../commands/command-batch.ts';
import type { CommandChannel } from '../commands/command-channel.ts';
import type { CommandSocket } from '../commands/command-socket.ts';
import { ConntrackEntry } from '../conntrack/conntrack-entry.ts';
import { AF_INET, Protocol } from '../constants.ts';
import { ChannelClosedError, NetlinkError } from '../errors.ts';
import { LoopbackSocket } from '../socket/loopback-socket.ts';
import { withNamespace } from '../socket/namespace.ts';
import { TrackingRules } from './tracking-rules.ts';

const ENOENT = 2;
const IPV6_SETTINGS = '/proc/sys/net/ipv6/conf';

type SocketPair = readonly [sender: LoopbackSocket, receiver: LoopbackSocket];

/**
 * Checks whether the kernel tracks connections of an address family. Tracking ends without an event when the last rule that needs
 * it is deleted (`nft flush ruleset`), while the entries stay.
 *
 * A datagram over loopback that leaves an entry proves tracking. One that leaves none proves nothing: loopback may be down,
 * filtered, exempt by `notrack` or in another zone. Then the ruleset decides. It also spares the datagram while it does not change.
 *
 * The table of `QueueRules` enables tracking too, but filters nothing. Once it has been seen, only the operator's rules decide.
 *
 * The entry is deleted on another thread: ctnetlink has one lock for all namespaces (`nfnl_lock` of nfnetlink.c), which a
 * `conntrack -F` holds for seconds.
 */
export class TrackingProbe {
  readonly #commands: CommandChannel | CommandSocket;
  readonly #rules: TrackingRules;
  /** null if loopback has no address. */
  readonly #sockets: SocketPair | null;
  readonly #batch = new CommandBatch();
  readonly #entry = new ConntrackEntry();
  #hasSeenOwnTable = false;
  #wasTracking = true;
  #closed = false;

  /**
   * @param family 2 (AF_INET) or 10 (AF_INET6).
   * @throws {NetlinkError} If the family is disabled on all interfaces.
   */
  constructor(
    family: number,
    commands: CommandChannel | CommandSocket,
    options: { namespace?: string | undefined } = {},
  ) {
    this.#sockets = withNamespace(options.namespace, () => openPair(family));
    this.#commands = commands;
    this.#rules = new TrackingRules(family, options.namespace);
    if (this.#sockets !== null) this.#fill(family, this.#sockets);
  }

  /** Whether a probe has found the table of `QueueRules`. It stays true, because that table returns after a flush. */
  get hasSeenOwnTable(): boolean {
    return this.#hasSeenOwnTable;
  }

  /**
   * Whether the kernel tracks connections now; one call at a time.
   *
   * @throws {NetlinkError} If the kernel refuses a request. @throws {ChannelClosedError} If the probe or its channel is closed.
   */
  async probe(): Promise<boolean> {
    this.#wasTracking = await this.#isTracking();
    return this.#wasTracking;
  }

  close(): void {
    this.#closed = true;
    for (const socket of this.#sockets ?? []) socket.close();
    this.#rules.close();
  }

  async #isTracking(): Promise<boolean> {
    this.#checkOwnTable();
    if (!this.#closed && (await this.#rules.existUnchanged())) return true;
    if (await this.#isProven()) return true;
    if (this.#closed) throw new ChannelClosedError('tracking probe is closed');
    // A flush may have deleted the first entry, and tracking can be enabled without a rule, for example by Open vSwitch.
    return (await this.#rules.exist()) || (this.#wasTracking && (await this.#isProven()));
  }

  /** The table may come or go while the datagram is under way. */
  async #isProven(): Promise<boolean> {
    return !this.#checkOwnTable() && (await this.#leavesEntry()) && !this.#checkOwnTable();
  }

  #checkOwnTable(): boolean {
    if (!this.#closed) this.#hasSeenOwnTable ||= this.#rules.hasOwnTable();
    return this.#hasSeenOwnTable;
  }

  async #leavesEntry(): Promise<boolean> {
    const commands = this.#commands;
    while ('room' in commands && commands.freePlaces === 0) await commands.room();
    if (this.#closed || this.#sockets === null) return false;
    const [sender, receiver] = this.#sockets;
    if (!sender.send()) return false;
    receiver.drain();
    this.#batch.reset();
    this.#batch.delete(this.#entry);
    const errnos =
      'room' in commands
        ? (await commands.execute(this.#batch)).errnos
        : await commands.executeInBackground(this.#batch);
    const errno = errnos[0]!;
    if (errno !== 0 && errno !== ENOENT) throw new NetlinkError('delete of the probe', errno);
    return errno === 0;
  }

  #fill(family: number, [sender, receiver]: SocketPair): void {
    const entry = this.#entry;
    entry.family = family;
    entry.protocol = Protocol.udp;
    const loopback = family === AF_INET ? [127, 0, 0, 1] : [...new Array<number>(15).fill(0), 1];
    entry.originalSource.set(loopback);
    entry.originalDestination.set(loopback);
    entry.originalL4 = ((sender.port << 16) | receiver.port) >>> 0;
  }
}

function openPair(family: number): SocketPair | null {
  let receiver: LoopbackSocket | undefined;
  let sender: LoopbackSocket | undefined;
  try {
    receiver = new LoopbackSocket(family);
    sender = new LoopbackSocket(family);
    sender.connect(receiver.port);
    return [sender, receiver];
  } catch (error) {
    receiver?.close();
    sender?.close();
    if (family === AF_INET || isIpv6Enabled()) return null;
    throw error;
  }
}

function isIpv6Enabled(): boolean {
  if (!existsSync(IPV6_SETTINGS)) return false;
  return readdirSync(IPV6_SETTINGS).some(
    (name) => readFileSync(`${IPV6_SETTINGS}/${name}/disable_ipv6`, 'latin1').trim() === '0',
  );
}
