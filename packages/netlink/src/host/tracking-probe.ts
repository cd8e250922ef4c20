import { CommandBatch } from '../commands/command-batch.ts';
import type { CommandChannel } from '../commands/command-channel.ts';
import { ConntrackEntry } from '../conntrack/conntrack-entry.ts';
import { Protocol } from '../conntrack/ctnetlink-protocol.ts';
import { ChannelClosedError, NetlinkError } from '../errors.ts';
import { LoopbackSocket } from '../socket/loopback-socket.ts';
import { withNamespace } from '../socket/namespace.ts';
import { AF_INET } from '../socket/netlink-protocol.ts';

const ENOENT = 2;

/**
 * Finds out whether the kernel tracks connections of an address family: a datagram over loopback must leave an entry,
 * which is deleted at once. Tracking ends without an event when the last rule that needs it goes (`nft flush ruleset`),
 * while entries stay.
 *
 * The delete is left to the command thread: ctnetlink has one lock for all namespaces (`nfnl_lock` of nfnetlink.c), which a
 * `conntrack -F` holds for seconds.
 */
export class TrackingProbe {
  readonly #commands: CommandChannel;
  readonly #sender: LoopbackSocket;
  readonly #receiver: LoopbackSocket;
  readonly #batch = new CommandBatch();
  readonly #entry = new ConntrackEntry();
  #closed = false;

  /**
   * @param family 2 (AF_INET) or 10 (AF_INET6).
   * @throws {NetlinkError} If the family is not there (IPv6 switched off) or a socket is refused.
   */
  constructor(
    family: number,
    commands: CommandChannel,
    options: { namespace?: string | undefined } = {},
  ) {
    [this.#sender, this.#receiver] = withNamespace(options.namespace, () => openPair(family));
    this.#commands = commands;
    this.#fill(family);
  }

  /**
   * Whether a datagram sent now is tracked; one call at a time.
   *
   * @throws {NetlinkError} If it cannot be sent. @throws {ChannelClosedError} If the probe or its channel is closed.
   */
  async probe(): Promise<boolean> {
    // A flush may have taken the first entry.
    return (await this.#leavesEntry()) || (await this.#leavesEntry());
  }

  close(): void {
    this.#closed = true;
    this.#sender.close();
    this.#receiver.close();
  }

  async #leavesEntry(): Promise<boolean> {
    while (this.#commands.freePlaces === 0) await this.#commands.room();
    if (this.#closed) throw new ChannelClosedError('tracking probe is closed');
    this.#sender.send();
    this.#receiver.drain();
    this.#batch.reset();
    this.#batch.delete(this.#entry);
    const errno = (await this.#commands.execute(this.#batch)).errnos[0]!;
    if (errno !== 0 && errno !== ENOENT) throw new NetlinkError('delete of the probe', errno);
    return errno === 0;
  }

  #fill(family: number): void {
    const entry = this.#entry;
    entry.family = family;
    entry.protocol = Protocol.udp;
    const loopback = family === AF_INET ? [127, 0, 0, 1] : [...new Array<number>(15).fill(0), 1];
    entry.originalSource.set(loopback);
    entry.originalDestination.set(loopback);
    entry.originalL4 = ((this.#sender.port << 16) | this.#receiver.port) >>> 0;
  }
}

function openPair(family: number): [LoopbackSocket, LoopbackSocket] {
  const receiver = new LoopbackSocket(family);
  try {
    const sender = new LoopbackSocket(family);
    sender.connect(receiver.port);
    return [sender, receiver];
  } catch (error) {
    receiver.close();
    throw error;
  }
}
