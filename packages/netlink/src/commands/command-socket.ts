import { ConntrackCursor, type CursorHandlers } from '../conntrack/conntrack-cursor.ts';
import { BatchTooLargeError, ChannelClosedError, CommandQueueFullError } from '../errors.ts';
import { type CommandChannelOptions, commandChannelOptions } from '../options.ts';
import { SingleDatagram } from '../socket/datagram-source.ts';
import { sendInBackground } from '../socket/libc.ts';
import { NETLINK_NETFILTER } from '../socket/netlink-protocol.ts';
import { NetlinkSocket } from '../socket/netlink-socket.ts';
import type { CommandBatch } from './command-batch.ts';
import { exchange, readAnswers } from './command-exchange.ts';
import { type CommandPlace, CommandQueue } from './command-queue.ts';

/** Sends batches of commands to the conntrack table, one at a time, without a thread of its own. */
export class CommandSocket {
  readonly portId: number;
  readonly #socket: NetlinkSocket;
  readonly #place: CommandPlace;
  readonly #source = new SingleDatagram();
  readonly #cursor: ConntrackCursor;
  #isBusy = false;
  #isClosed = false;

  /** @throws {NetlinkError | NetlinkOptionError} If the socket or an option is refused. */
  constructor(
    given: Partial<Omit<CommandChannelOptions, 'queueBatches'>>,
    handlers: Pick<CursorHandlers, 'onMalformed'> = {},
  ) {
    const { namespace, receiveBufferBytes, batchMessagesMax } = commandChannelOptions(given);
    this.#place = CommandQueue.allocate(1, batchMessagesMax).place(0);
    this.#cursor = new ConntrackCursor(this.#source, handlers);
    this.#socket = new NetlinkSocket({
      protocol: NETLINK_NETFILTER,
      namespace,
      receiveBufferBytes,
      sendBufferBytes: this.#place.request.length,
    });
    this.portId = this.#socket.portId;
  }

  /**
   * Executes a batch on the calling thread. It blocks while another program holds ctnetlink's lock, as `conntrack -F` does.
   *
   * @param onReplies Reads the entries that gets have found. It must not use this socket.
   * @returns The errno of each message; 0: done. ENOBUFS: unknown, because answers were lost.
   * @throws {BatchTooLargeError | ChannelClosedError | CommandQueueFullError}
   */
  execute(batch: CommandBatch, onReplies?: (cursor: ConntrackCursor) => void): Int32Array {
    const place = this.#begin(batch);
    try {
      if (place.count > 0) exchange(this.#socket.fd, place);
      if (onReplies !== undefined && place.replyLength > 0) onReplies(this.replies());
      return place.errnos.slice(0, place.count);
    } finally {
      this.#end();
    }
  }

  /** As `execute`, but a thread of Node.js's pool waits for the lock. @throws {NetlinkError} If the batch cannot be sent. */
  async executeInBackground(batch: CommandBatch): Promise<Int32Array> {
    const place = this.#begin(batch);
    try {
      if (place.count > 0)
        await sendInBackground(this.#socket.fd, place.request, place.requestLength);
      readAnswers(this.#socket.fd, place);
      return place.errnos.slice(0, place.count);
    } finally {
      this.#end();
    }
  }

  /** The entries that the gets of the last batch have found, from the first one. They are valid until the next batch. */
  replies(): ConntrackCursor {
    this.#skipReplies();
    this.#source.of(this.#place.reply, this.#place.replyLength);
    return this.#cursor;
  }

  /** A running batch completes first. */
  close(): void {
    this.#isClosed = true;
    if (!this.#isBusy) this.#socket.close();
  }

  #begin(batch: CommandBatch): CommandPlace {
    if (this.#isClosed) throw new ChannelClosedError('command socket is closed');
    if (this.#isBusy) throw new CommandQueueFullError('another batch is running');
    const { errnos, request } = this.#place;
    if (batch.count > errnos.length || batch.length > request.length) {
      throw new BatchTooLargeError(batch.count, errnos.length, batch.length, request.length);
    }
    this.#skipReplies();
    batch.acknowledgeLast();
    this.#place.fill(batch.bytes, batch.length, batch.count, batch.firstSequence);
    this.#isBusy = true;
    return this.#place;
  }

  #skipReplies(): void {
    while (this.#cursor.next()) {
      // Unread replies must not appear among the next ones.
    }
  }

  #end(): void {
    this.#isBusy = false;
    if (this.#isClosed) this.#socket.close();
  }
}
