import type { Buffer } from 'node:buffer';
import type { Socket } from 'node:net';
import { ProtocolError } from './errors.ts';
import { encodeFrame, FrameReader, FrameType } from './frame.ts';
import { handshakeBytesMax } from './handshake.ts';
import type { TransportMetrics } from './metrics.ts';

/** The callbacks of a connection. */
export interface ConnectionEvents {
  /** Called for each whole frame other than a ping or a pong. @throws {ProtocolError} To have the connection closed. */
  onFrame(type: number, body: Buffer): void;
  /** Called once, whichever end has closed the connection. */
  onClose(error: Error | null): void;
  /** The body of the next pong. */
  pongBody?(): Uint8Array | undefined;
  onPong?(body: Buffer): void;
}

/** How often each connection is checked for silence within one idle timeout. */
export const checksPerIdleTimeout = 3;

/** A socket that carries frames. It splits the stream into frames, batches writes, detects silence, and closes at a protocol error. */
export class Connection {
  readonly #socket: Socket;
  readonly #events: ConnectionEvents;
  readonly #metrics: TransportMetrics;
  readonly #reader: FrameReader;
  /** Checks since something has arrived. */
  #silentChecks = 0;
  /** Something has arrived since the last pong. */
  #isPongDue = false;
  #error: Error | null = null;

  constructor(socket: Socket, events: ConnectionEvents, metrics: TransportMetrics) {
    this.#socket = socket;
    this.#events = events;
    this.#metrics = metrics;
    this.#reader = new FrameReader(handshakeBytesMax, (type, body) => this.#take(type, body));
    socket.on('data', (chunk: Buffer) => this.#read(chunk));
    socket.on('error', (error) => {
      this.#error ??= error;
    });
    // The peer has ended its side: nothing that is sent would be answered.
    socket.on('end', () => socket.destroy());
    socket.on('close', () => events.onClose(this.#error));
  }

  /** Bytes that are queued for sending, and that the kernel has not taken yet. */
  get waitingBytes(): number {
    return this.#socket.writableLength;
  }

  /** Nothing has arrived since the last check. */
  get isSilent(): boolean {
    return this.#silentChecks > 0;
  }

  /** Something has arrived lately. A connection that is about to time out is not lively. */
  get isLively(): boolean {
    return this.#silentChecks < checksPerIdleTimeout;
  }

  /** The handshake is over: longer frames are allowed. */
  open(frameBytesMax: number): void {
    this.#reader.frameBytesMax = frameBytesMax;
  }

  /** What is written in one turn of the loop leaves together. An urgent frame does not wait for the end of the turn. */
  write(parts: readonly Uint8Array[], bytes: number, isUrgent = false): void {
    const socket = this.#socket;
    if (!socket.writable) return;
    if (socket.writableCorked === 0) {
      socket.cork();
      process.nextTick(() => socket.uncork());
    }
    for (const part of parts) socket.write(part);
    if (isUrgent) socket.uncork();
    this.#metrics.sentFramesTotal.inc();
    this.#metrics.sentBytesTotal.inc(bytes);
  }

  writeFrame(type: FrameType, body?: Uint8Array): void {
    const frame = encodeFrame(type, body);
    this.write([frame], frame.length);
  }

  /** Sends a pong if data has arrived since the last one. The peer's own ping may be stuck behind a long frame. */
  acknowledge(): void {
    if (this.#isPongDue) this.pong();
  }

  pong(): void {
    this.#isPongDue = false;
    this.writeFrame(FrameType.pong, this.#events.pongBody?.());
  }

  /**
   * Counts one check, and returns true if nothing has arrived for the idle timeout. It counts checks instead of time, so that a
   * stall of this process's event loop does not look like a silent peer.
   */
  checkSilence(): boolean {
    this.#silentChecks += 1;
    return this.#silentChecks > checksPerIdleTimeout;
  }

  /** Closes at once, and discards the queued bytes. */
  destroy(error?: Error): void {
    this.#error ??= error ?? null;
    this.#socket.destroy();
  }

  /** Closes after the queued bytes have been sent. */
  end(): void {
    this.#socket.end(() => this.#socket.destroy());
  }

  #read(chunk: Buffer): void {
    this.#silentChecks = 0;
    this.#isPongDue = true;
    this.#metrics.receivedBytesTotal.inc(chunk.length);
    try {
      this.#reader.push(chunk);
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error;
      this.#metrics.badFramesTotal.inc();
      this.destroy(error);
    }
  }

  #take(type: number, body: Buffer): boolean {
    if (this.#socket.destroyed) return false;
    this.#metrics.receivedFramesTotal.inc();
    if (type === FrameType.ping) this.pong();
    else if (type === FrameType.pong) this.#events.onPong?.(body);
    else this.#events.onFrame(type, body);
    return !this.#socket.destroyed;
  }
}
